//! The disks of hosts, and what a kill leaves.

use std::future::pending;
use std::io::{BufWriter, Write as _};
use std::path::PathBuf;
use std::pin::Pin;
use std::task::{Context, Waker};
use std::{fs, io};

use tidings::Builder;
use tidings::simulation::{self, Simulation, TcpListener, TcpStream};
use tokio::io::{AsyncReadExt as _, AsyncWrite as _, AsyncWriteExt as _};
use tokio::time::sleep;

use super::{Ended, cluster_of, idle, ms, secs};

struct AtDrop<F: FnMut()>(F);

impl<F: FnMut()> Drop for AtDrop<F> {
    fn drop(&mut self) {
        self.0();
    }
}

#[test]
fn a_member_keeps_its_id_on_its_own_disk_until_that_is_wiped() {
    let mut simulation = cluster_of(&["a", "b"], async |it: Builder| idle(it.data_dir("/no/real/folder")).await);
    let [first, of_other] = ["a", "b"].map(|name| simulation.member(name).id());
    simulation.restart("a");
    simulation.settle();
    assert!(simulation.member("a").id() == first && first != of_other);
    simulation.wipe_disk("a");
    simulation.restart("a");
    simulation.settle();
    assert_ne!(simulation.member("a").id(), first);
    let disk = simulation.disk("a");
    assert!(disk.join("no/real/folder").is_dir());
    drop(simulation);
    assert!(!disk.exists() && !PathBuf::from("/no").exists());
}

#[test]
fn a_kill_loses_what_was_not_flushed_and_an_exit_does_not() {
    let mut simulation = Simulation::new(1);
    for name in ["killed", "exits"] {
        simulation.host(name, async |_| -> Ended {
            let mut log = BufWriter::new(fs::File::create(simulation::disk().join("log"))?);
            log.write_all(b"flushed")?;
            log.flush()?;
            log.write_all(b", and not")?;
            sleep(secs(2)).await;
            Ok(())
        });
    }
    simulation.run_for(secs(1));
    simulation.kill("killed");
    simulation.run_for(secs(2));
    let logs = ["killed", "exits"].map(|name| fs::read_to_string(simulation.disk(name).join("log")).unwrap());
    assert_eq!(logs, ["flushed", "flushed, and not"]);
}

#[test]
fn the_destructors_of_a_killed_program_have_no_effect() {
    let mut simulation = Simulation::new(1);
    simulation.host("a", async |_| -> Ended {
        let disk = simulation::disk();
        fs::create_dir(disk.join("locks"))?;
        fs::write(disk.join("locks/pid"), "7")?;
        let _cleans_up = AtDrop(|| {
            fs::remove_dir_all(disk.join("locks")).unwrap();
            fs::create_dir_all(disk.join("clean/exit")).unwrap();
            tracing::info!("last words");
            panic!("it was not closed");
        });
        pending().await
    });
    simulation.run_for(ms(10));
    simulation.kill("a");
    let disk = simulation.disk("a");
    assert_eq!(fs::read_to_string(disk.join("locks/pid")).unwrap(), "7");
    assert!(!disk.join("clean").exists() && !simulation.log().contains("last words"));
}

#[test]
fn a_killed_program_sends_nothing_more_and_a_writer_learns_of_its_end() {
    let mut simulation = Simulation::new(1);
    simulation.host("server", async |_| -> Ended {
        let (mut stream, _) = TcpListener::bind("0.0.0.0:80").await?.accept().await?;
        let mut context = Context::from_waker(Waker::noop());
        let _says_goodbye = AtDrop(move || drop(Pin::new(&mut stream).poll_write(&mut context, b"goodbye")));
        pending().await
    });
    simulation.host("client", async |_| pending::<Ended>().await);
    simulation.run_for(ms(10));
    let mut stream = simulation.run_on("client", TcpStream::connect("server:80")).unwrap();
    simulation.run_for(ms(100));
    simulation.kill("server");
    let (read, writes) = simulation.run_on("client", async move {
        let read = stream.read(&mut [0; 8]).await.unwrap();
        let first = stream.write_all(b"one").await;
        sleep(ms(100)).await;
        (read, [first, stream.write_all(b"two").await].map(|result| result.map_err(|error| error.kind())))
    });
    assert_eq!(read, 0);
    assert!(matches!(writes, [Ok(()), Err(io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe)]), "{writes:?}");
}
