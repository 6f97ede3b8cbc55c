// Uses Curator's service discovery, its cache and its recipes. test_clients.py describes the arguments.
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.LinkedHashMap;
import java.util.Scanner;
import java.util.concurrent.Callable;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.retry.RetryNTimes;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.zookeeper.KeeperException;

public class Client {
    public static void main(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(args[1]).sessionTimeoutMs(15000)
            .authorization("digest", ("any:" + args[2]).getBytes()).retryPolicy(new RetryNTimes(100, 200)).build();
        client.start();
        var discovery = ServiceDiscoveryBuilder.builder(String.class).client(client).basePath("/services").build();
        discovery.start();
        switch (args[0]) {
            case "register" -> register(discovery, Integer.parseInt(args[3]));
            case "watch" -> watch(discovery);
            default -> {
                extendMapping(client);
                tryRecipes(client);
            }
        }
        client.close();
        System.out.println("done");
        System.exit(0);
    }

    static void register(ServiceDiscovery<String> discovery, int port) throws Exception {
        var instance = ServiceInstance.<String>builder().name("web").id("i" + port).address("127.0.0.1").payload("text");
        discovery.registerService(instance.port(port).build());
        for (var lines = new Scanner(System.in); lines.nextLine().equals("change"); ) {
            discovery.updateService(instance.port(port + 10).build());
        }
    }

    static void watch(ServiceDiscovery<String> discovery) throws Exception {
        var cache = discovery.serviceCacheBuilder().name("web").build();
        cache.start();
        for (int round = 0; round < 10000; round++) {
            var addresses = cache.getInstances().stream().map(one -> one.getAddress() + ":" + one.getPort());
            System.out.println("sees " + addresses.toList());
            Thread.sleep(30);
        }
    }

    // Two providers write the mapping as Dubbo does, without knowing of each other, and a consumer follows it.
    static void extendMapping(CuratorFramework client) throws Exception {
        String path = "/dubbo/mapping/org.example.Cart";
        var cache = CuratorCache.build(client, path);
        cache.start();
        client.create().creatingParentsIfNeeded().forPath(path, "shop".getBytes());
        client.setData().withVersion(0).forPath(path, "cart".getBytes());
        for (int round = 0; !cache.get(path).map(node -> new String(node.getData())).orElse("").equals("cart,shop"); round++) {
            if (round == 200) throw new AssertionError("the mapping is not the union");
            Thread.sleep(50);
        }
    }

    static void tryRecipes(CuratorFramework client) throws Exception {
        var recipes = new LinkedHashMap<String, Callable<Object>>();
        recipes.put("mutex", () -> new InterProcessMutex(client, "/services/mutex").acquire(5, SECONDS));
        recipes.put("read lock", () -> new InterProcessReadWriteLock(client, "/services/rw").readLock().acquire(5, SECONDS));
        recipes.put("semaphore", () -> new InterProcessSemaphoreV2(client, "/services/s", 1).acquire(5, SECONDS));
        for (var recipe : recipes.entrySet()) {
            try {
                System.out.println("WINNER " + recipe.getValue().call());
            } catch (KeeperException.UnimplementedException error) {
                System.out.println("refused " + recipe.getKey());
            }
        }
        // It creates its node in the background, and only logs the error.
        var latch = new LeaderLatch(client, "/services/latch", "127.0.0.1:9001");
        latch.start();
        System.out.println(latch.await(3, SECONDS) ? "WINNER" : "refused latch");
    }
}
