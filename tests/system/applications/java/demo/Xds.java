package demo;

import com.google.protobuf.StringValue;
import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.InsecureServerCredentials;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** A gRPC service and its caller. Both run under `tidings run`, and have no code for a registry. */
public class Xds {
    private static final MethodDescriptor.Marshaller<StringValue> TEXT = ProtoUtils.marshaller(StringValue.of(""));
    private static final MethodDescriptor<StringValue, StringValue> PORT = MethodDescriptor.newBuilder(TEXT, TEXT)
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName("Hello/Port")
            .build();

    public static void main(String[] args) throws Exception {
        if (args[0].equals("provider")) {
            provide(args[2]);
        } else if (args[0].equals("on-request")) {
            callOnRequest();
        } else {
            consume();
        }
    }

    private static void provide(String port) throws Exception {
        var hello = ServerServiceDefinition.builder("Hello");
        hello.addMethod(PORT, ServerCalls.asyncUnaryCall((request, answer) -> {
            answer.onNext(StringValue.of(port));
            answer.onCompleted();
        }));
        var builder = Grpc.newServerBuilderForPort(Integer.parseInt(port), InsecureServerCredentials.create());
        Server server = builder.addService(hello.build()).build().start();
        var terminated = new CompletableFuture<Void>();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            server.shutdown();
            terminated.completeOnTimeout(null, 4, TimeUnit.SECONDS).join();
        }));
        server.awaitTermination();
        terminated.complete(null);
    }

    private static void callOnRequest() {
        var channels = new ConcurrentHashMap<String, ManagedChannel>();
        Calls.onRequest(service -> {
            ManagedChannel channel = channels.computeIfAbsent("xds:///" + service,
                    target -> Grpc.newChannelBuilder(target, InsecureChannelCredentials.create()).build());
            CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(2, TimeUnit.SECONDS);
            // A rare call of grpc-java does not end at its deadline. It counts as failed.
            ClientCalls.futureUnaryCall(channel.newCall(PORT, options), StringValue.of("")).get(5, TimeUnit.SECONDS);
        });
    }

    private static void consume() throws InterruptedException {
        ManagedChannel channel = Grpc.newChannelBuilder("xds:///hello", InsecureChannelCredentials.create()).build();
        Calls.repeatConcurrently(() -> {
            CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(3, TimeUnit.SECONDS);
            return ClientCalls.blockingUnaryCall(channel, PORT, options, StringValue.of("")).getValue();
        });
    }
}
