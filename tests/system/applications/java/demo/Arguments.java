package demo;

/** `provider REGISTRY_ADDRESS PORT` or `consumer REGISTRY_ADDRESS`. */
final class Arguments {
    /** The values that application.properties refers to. */
    static String[] forSpring(String[] args) {
        boolean isProvider = args[0].equals("provider");
        String[] registry = args[1].split(":");
        return new String[] {
            "--own.name=" + (isProvider ? "hello" : "shop"),
            "--own.port=" + (args.length > 2 ? args[2] : "8080"),
            "--registry.host=" + registry[0],
            "--registry.port=" + registry[1],
        };
    }
}
