package demo;

import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.naming.NamingFactory;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.pojo.Instance;
import com.sun.net.httpserver.HttpServer;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URL;

/** nacos-client, with the JDK's own server and client for HTTP. */
public class Nacos {
    public static void main(String[] args) throws Exception {
        NamingService naming = NamingFactory.createNamingService(args[1]);
        if (args[0].equals("provider")) {
            provide(naming, InetAddress.getLocalHost().getHostAddress(), Integer.parseInt(args[2]));
        } else {
            Calls.repeat(() -> call(naming));
        }
    }

    static void provide(NamingService naming, String ip, int port) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(port), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(String.valueOf(port).getBytes());
            exchange.close();
        });
        server.start();
        naming.registerInstance("hello", ip, port);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> withdraw(naming, ip, port)));
    }

    static void withdraw(NamingService naming, String ip, int port) {
        try {
            naming.deregisterInstance("hello", ip, port);
        } catch (NacosException error) {
            error.printStackTrace();
        }
    }

    static String call(NamingService naming) throws Exception {
        Instance chosen = naming.selectOneHealthyInstance("hello");
        try (InputStream answer = new URL("http://" + chosen.toInetAddr() + "/").openStream()) {
            return new String(answer.readAllBytes());
        }
    }
}
