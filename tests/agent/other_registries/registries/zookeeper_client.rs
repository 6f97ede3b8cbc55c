//! A small client of ZooKeeper, which shares no code with the agent.

use std::net::SocketAddr;

use bytes::{Buf as _, BufMut as _, Bytes};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::other_registries::Agent;
use crate::support::members::soon;

pub(crate) const EPHEMERAL: i32 = 1;

/// What a client keeps over a reconnect.
#[derive(Clone, Default, Debug)]
pub(crate) struct ZkSession {
    pub(crate) id: i64,
    pub(crate) password: Vec<u8>,
    pub(crate) zxid: i64,
}

pub(crate) struct ZkClient {
    pub(crate) stream: TcpStream,
    pub(crate) session: ZkSession,
    /// The events that came before a reply: their type, and their path.
    pub(crate) events: Vec<(i32, String)>,
}

pub(crate) fn field(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    [&int(bytes.as_ref().len() as i32), bytes.as_ref()].concat()
}

pub(crate) fn int(number: i32) -> Vec<u8> {
    number.to_be_bytes().into()
}

fn text(frame: &mut Bytes) -> String {
    let length = frame.get_i32() as usize;
    String::from_utf8(frame.split_to(length).into()).unwrap()
}

impl ZkClient {
    pub(crate) async fn open(agent: &Agent) -> Self {
        Self::resume(agent, &ZkSession::default()).await.expect("a new session")
    }

    /// `None` if the session has expired.
    pub(crate) async fn resume(agent: &Agent, session: &ZkSession) -> Option<Self> {
        Self::connect(agent.http.zookeeper_addr().unwrap(), session).await
    }

    pub(crate) async fn connect(addr: SocketAddr, session: &ZkSession) -> Option<Self> {
        let stream = TcpStream::connect(addr).await.unwrap();
        let mut client = Self { stream, session: session.clone(), events: Vec::new() };
        let mut connect = int(0);
        connect.put_i64(session.zxid);
        connect.put_i32(40_000);
        connect.put_i64(session.id);
        connect.extend(field(&session.password));
        client.stream.write_all(&field(connect)).await.unwrap();
        let mut reply = client.frame().await.expect("the agent answers");
        let (_version, timeout_ms, id) = (reply.get_i32(), reply.get_i32(), reply.get_i64());
        (client.session.id, client.session.password) = (id, reply[4..20].into());
        (timeout_ms > 0).then_some(client)
    }

    /// `None` if the agent has closed the connection.
    pub(crate) async fn frame(&mut self) -> Option<Bytes> {
        let mut frame = vec![0; soon(self.stream.read_u32()).await.ok()? as usize];
        soon(self.stream.read_exact(&mut frame)).await.ok()?;
        Some(frame.into())
    }

    /// Returns the body of the reply, or the code of its error.
    pub(crate) async fn call(&mut self, call: i32, fields: &[Vec<u8>]) -> Result<Bytes, i32> {
        self.stream.write_all(&field([int(1), int(call), fields.concat()].concat())).await.unwrap();
        loop {
            let mut frame = self.frame().await.expect("the connection stays open");
            let (xid, zxid, error) = (frame.get_i32(), frame.get_i64(), frame.get_i32());
            if xid == -1 {
                let (kind, _state) = (frame.get_i32(), frame.get_i32());
                self.events.push((kind, text(&mut frame)));
                continue;
            }
            assert!(zxid >= self.session.zxid, "a zxid never falls");
            self.session.zxid = zxid;
            return if error == 0 { Ok(frame) } else { Err(error) };
        }
    }

    pub(crate) async fn create(&mut self, path: &str, data: &str, mode: i32) -> Result<String, i32> {
        let open = [int(1), int(31), field("world"), field("anyone")].concat();
        self.call(1, &[field(path), field(data), open, int(mode)]).await.map(|mut reply| text(&mut reply))
    }

    /// Also watches the node.
    pub(crate) async fn data(&mut self, path: &str) -> Result<String, i32> {
        self.call(4, &[field(path), vec![1]]).await.map(|mut reply| text(&mut reply))
    }

    /// Also watches the folder.
    pub(crate) async fn children(&mut self, path: &str) -> Result<Vec<String>, i32> {
        let mut reply = self.call(8, &[field(path), vec![1]]).await?;
        Ok((0..reply.get_i32()).map(|_| text(&mut reply)).collect())
    }
}
