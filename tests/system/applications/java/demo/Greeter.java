package demo;

public interface Greeter {
    String hello(String name);
}
