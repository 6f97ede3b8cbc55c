//! Calls that survive an instance that refuses connections: `cargo run --example call`.

use std::error::Error;

use tidings::{Call, Failure, Instance, Registry};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let registry = Registry::builder("demo", "shop").start().await?;
    let sound = TcpListener::bind("127.0.0.1:0").await?;
    let broken = TcpListener::bind("127.0.0.1:0").await?;
    for (id, listener) in [("sound", &sound), ("broken", &broken)] {
        // `keep` leaves the instance registered. Dropping the returned guard instead would withdraw it.
        registry.register(Instance::new("greeter", listener.local_addr()?)?.with_id(id)).await?.keep();
    }
    // This closes the port of the instance `broken`, which stays registered.
    drop(broken);
    let server = tokio::spawn(greet(sound));

    let greeter = registry.service("greeter");
    for _ in 0..100 {
        let answer = greeter.call(Call::new(), async |instance| {
            let mut stream = TcpStream::connect(instance.address().to_string()).await.map_err(Failure::Refused)?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await.map_err(Failure::Failed)?;
            Ok(answer)
        });
        assert_eq!(answer.await?, "hello");
    }
    let refused = greeter.picker().stats().for_refused;
    println!("100 calls answered; {refused} instance ejected for a refused connection");
    assert!(refused <= 1, "a refused connection ejects at once");
    server.abort();
    registry.leave().await?;
    Ok(())
}

async fn greet(listener: TcpListener) {
    while let Ok((mut stream, _)) = listener.accept().await {
        // A client that closes its connection early must not end the server.
        let _ = stream.write_all(b"hello").await;
    }
}

#[test]
fn the_example_does_what_it_says() {
    main().expect("no step of it fails");
}
