//! Writes replies and events in the format that [`wire`](super::wire) describes.

use std::sync::Arc;

use bytes::BufMut as _;

use super::wire::ALL_RIGHTS;

/// The xid of a frame that is an event, and no reply.
const EVENT_XID: i32 = -1;

/// The state of the session in an event.
const CONNECTED: i32 = 3;

/// The errors that an agent gives. All clients know them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ErrorCode {
    System = -1,
    Unimplemented = -6,
    /// Clients may try again.
    OperationTimeout = -7,
    BadArguments = -8,
    NoNode = -101,
    NoAuth = -102,
    BadVersion = -103,
    NoChildrenForEphemerals = -108,
    NodeExists = -110,
    NotEmpty = -111,
    SessionExpired = -112,
    AuthFailed = -115,
    NoWatcher = -121,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum NodeEvent {
    Created = 1,
    Deleted = 2,
    DataChanged = 3,
    ChildrenChanged = 4,
}

/// What ZooKeeper tells about a node, under its names.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct NodeStat {
    pub(super) czxid: i64,
    pub(super) mzxid: i64,
    pub(super) ctime: i64,
    pub(super) mtime: i64,
    pub(super) version: i32,
    pub(super) cversion: i32,
    pub(super) ephemeral_owner: i64,
    pub(super) data_length: i32,
    pub(super) num_children: i32,
    pub(super) pzxid: i64,
}

/// A reply without an error: its own fields, and then the stat if the call has one.
#[derive(Default, Debug)]
pub(super) struct ZooKeeperReply {
    pub(super) body: ReplyBody,
    pub(super) stat: Option<NodeStat>,
}

#[derive(Default, Debug)]
pub(super) enum ReplyBody {
    #[default]
    Empty,
    /// The reply to `addWatch` has a second code.
    NoError,
    Path(String),
    Data(Option<Vec<u8>>),
    Children(Vec<Arc<str>>),
    OpenAcl,
}

/// The timeout 0 and the session 0 say that the session has expired.
pub(super) fn write_connected(out: &mut Vec<u8>, timeout_ms: i32, session: i64, password: &[u8]) {
    write_frame(out, |out| {
        out.put_i32(0);
        out.put_i32(timeout_ms);
        out.put_i64(session);
        write_bytes(out, password);
        // The server is not read-only.
        out.put_u8(0);
    });
}

pub(super) fn write_reply(out: &mut Vec<u8>, xid: i32, zxid: i64, reply: &Result<ZooKeeperReply, ErrorCode>) {
    write_frame(out, |out| {
        out.put_i32(xid);
        out.put_i64(zxid);
        out.put_i32(reply.as_ref().err().map_or(0, |code| *code as i32));
        if let Ok(reply) = reply {
            write_body(out, &reply.body);
            reply.stat.iter().for_each(|stat| write_stat(out, stat));
        }
    });
}

pub(super) fn write_event(out: &mut Vec<u8>, event: NodeEvent, path: &str) {
    write_frame(out, |out| {
        out.put_i32(EVENT_XID);
        out.put_i64(-1);
        out.put_i32(0);
        out.put_i32(event as i32);
        out.put_i32(CONNECTED);
        write_bytes(out, path.as_bytes());
    });
}

pub(super) fn write_body(out: &mut Vec<u8>, body: &ReplyBody) {
    match body {
        ReplyBody::Empty => {}
        ReplyBody::NoError => out.put_i32(0),
        ReplyBody::Path(path) => write_bytes(out, path.as_bytes()),
        ReplyBody::Data(Some(data)) => write_bytes(out, data),
        ReplyBody::Data(None) => out.put_i32(-1),
        ReplyBody::Children(names) => {
            out.put_i32(names.len() as i32);
            names.iter().for_each(|name| write_bytes(out, name.as_bytes()));
        }
        ReplyBody::OpenAcl => {
            out.put_i32(1);
            out.put_i32(ALL_RIGHTS);
            write_bytes(out, b"world");
            write_bytes(out, b"anyone");
        }
    }
}

fn write_stat(out: &mut Vec<u8>, stat: &NodeStat) {
    let aversion = 0;
    [stat.czxid, stat.mzxid, stat.ctime, stat.mtime].into_iter().for_each(|long| out.put_i64(long));
    [stat.version, stat.cversion, aversion].into_iter().for_each(|int| out.put_i32(int));
    out.put_i64(stat.ephemeral_owner);
    out.put_i32(stat.data_length);
    out.put_i32(stat.num_children);
    out.put_i64(stat.pzxid);
}

pub(super) fn write_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.put_i32(bytes.len() as i32);
    out.put_slice(bytes);
}

fn write_frame(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.put_i32(0);
    let content = out.len();
    write(out);
    let length = (out.len() - content) as i32;
    out[start..content].copy_from_slice(&length.to_be_bytes());
}
