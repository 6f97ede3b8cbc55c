//! TCP between simulated hosts behaves as that of a kernel, also where turmoil-net by itself does not.

use std::future::pending;
use std::io::ErrorKind;

use tidings::simulation::{Simulation, TcpListener, TcpStream};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, sleep, timeout};

use super::{Ended, ms, secs};

/// A host `server` that sends back what it gets, and a host `client`.
fn echoing() -> Simulation {
    let mut simulation = Simulation::new(1);
    simulation.host("server", async |_| -> Ended {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        loop {
            let (mut reading, mut writing) = tokio::io::split(listener.accept().await?.0);
            tokio::spawn(async move { tokio::io::copy(&mut reading, &mut writing).await });
        }
    });
    simulation.host("client", async |_| pending::<Ended>().await);
    simulation.run_for(ms(10));
    simulation
}

fn connect(simulation: &mut Simulation) -> TcpStream {
    simulation.run_on("client", TcpStream::connect("server:7")).expect("it listens")
}

/// Returns the stream, and the answer that it gets within five seconds.
fn read(simulation: &mut Simulation, mut stream: TcpStream) -> (TcpStream, Option<Result<u8, ErrorKind>>) {
    simulation.run_on("client", async move {
        let answer = timeout(secs(5), stream.read_u8()).await.ok();
        (stream, answer.map(|read| read.map_err(|error| error.kind())))
    })
}

fn write(simulation: &mut Simulation, mut stream: TcpStream, byte: u8) -> TcpStream {
    simulation.run_on("client", async move { stream.write_u8(byte).await.map(|()| stream) }).expect("it is open")
}

#[test]
fn a_cut_connection_hangs_and_goes_on_after_healing() {
    let faults: [fn(&mut Simulation); 3] =
        [|it| it.partition(["server"]), |it| it.cut("client", "server"), |it| it.cut("server", "client")];
    for fault in faults {
        let mut simulation = echoing();
        let stream = connect(&mut simulation);
        fault(&mut simulation);
        let stream = write(&mut simulation, stream, 42);
        let (stream, answer) = read(&mut simulation, stream);
        assert_eq!(answer, None);
        assert!(
            simulation.run_on("client", async { timeout(secs(60), TcpStream::connect("server:7")).await.is_err() })
        );
        simulation.heal();
        assert_eq!(read(&mut simulation, stream).1, Some(Ok(42)));
    }
}

#[test]
fn a_megabyte_reaches_a_late_reader_whole_in_spite_of_loss_and_latency() {
    let mut simulation = echoing();
    simulation.set_loss("server", 0.2);
    simulation.set_latency("client", ms(30));
    let mut stream = connect(&mut simulation);
    let is_whole = simulation.run_on("client", async move {
        let sent: Vec<u8> = (0..1_000_000u32).map(|n| (n % 251) as u8).collect();
        stream.write_all(&sent).await?;
        sleep(secs(60)).await;
        let mut received = vec![0; sent.len()];
        stream.read_exact(&mut received).await.map(|_| received == sent)
    });
    assert!(is_whole.unwrap());
}

#[test]
fn latency_is_added_in_each_direction() {
    let mut simulation = echoing();
    simulation.set_latency("server", ms(150));
    let took = simulation.run_on("client", async {
        let began = Instant::now();
        TcpStream::connect("server:7").await.map(|_| began.elapsed())
    });
    assert!((ms(300)..=ms(330)).contains(&took.unwrap()));
}

#[test]
fn a_killed_program_closes_its_connections_and_its_successor_gets_the_port() {
    let mut simulation = echoing();
    let (old, _never_closed) = (connect(&mut simulation), connect(&mut simulation));
    simulation.run_for(ms(50));
    simulation.kill("server");
    assert_eq!(read(&mut simulation, old).1, Some(Err(ErrorKind::UnexpectedEof)));
    let refused = simulation.run_on("client", TcpStream::connect("server:7"));
    assert_eq!(refused.unwrap_err().kind(), ErrorKind::ConnectionRefused);

    simulation.restart("server");
    let new = connect(&mut simulation);
    let new = write(&mut simulation, new, 7);
    assert_eq!(read(&mut simulation, new).1, Some(Ok(7)));
}

#[test]
fn a_connection_that_was_begun_in_a_partition_reaches_a_restarted_server() {
    let mut simulation = echoing();
    simulation.partition(["server"]);
    let (tell, told) = tokio::sync::oneshot::channel();
    simulation
        .run_on("client", async { drop(tokio::spawn(async { tell.send(TcpStream::connect("server:7").await) })) });
    simulation.restart("server");
    simulation.run_for(secs(1));
    simulation.heal();
    assert!(simulation.run_on("client", told).unwrap().is_ok());
}

#[test]
fn the_host_of_a_paused_program_accepts_and_answers_later() {
    let mut simulation = echoing();
    simulation.pause("server");
    let stream = connect(&mut simulation);
    let stream = write(&mut simulation, stream, 1);
    let (stream, answer) = read(&mut simulation, stream);
    assert_eq!(answer, None);
    simulation.resume("server");
    assert_eq!(read(&mut simulation, stream).1, Some(Ok(1)));
}

#[test]
fn addresses_are_those_of_the_hosts() {
    let mut simulation = echoing();
    let stream = connect(&mut simulation);
    assert_eq!(stream.peer_addr().unwrap().to_string(), "192.0.2.1:7");
    assert_eq!(stream.local_addr().unwrap().ip().to_string(), "192.0.2.2");
    let _private = simulation.run_on("server", TcpListener::bind("127.0.0.1:8")).unwrap();
    assert!(simulation.run_on("server", TcpStream::connect("localhost:8")).is_ok());
    for (to, why) in [("server:8", "refused"), ("other:7", "is not HOST:PORT"), ("10.0.0.1:7", "outside the simul")] {
        let error = simulation.run_on("client", TcpStream::connect(to)).unwrap_err();
        assert!(error.to_string().contains(why), "{error}");
    }
    for (at, kind) in [("0.0.0.0:7", ErrorKind::AddrInUse), ("192.0.2.2:9", ErrorKind::AddrNotAvailable)] {
        assert_eq!(simulation.run_on("server", TcpListener::bind(at)).unwrap_err().kind(), kind);
    }
}

#[test]
fn a_socket_may_outlive_its_simulation_and_harms_no_later_one() {
    let old = connect(&mut echoing());
    let mut simulation = echoing();
    let new = connect(&mut simulation);
    drop(old);
    let new = write(&mut simulation, new, 9);
    assert_eq!(read(&mut simulation, new).1, Some(Ok(9)));
}

#[tokio::test]
async fn outside_a_simulation_the_sockets_are_real() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let real = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    assert_eq!(listener.accept().await.unwrap().1, real.local_addr().unwrap());
}
