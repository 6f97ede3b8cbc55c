//! Reads the requests of ZooKeeper's clients, in its format Jute.
//!
//! Numbers are big-endian. Text, bytes and lists begin with their length, and -1 stands for null.

/// The rights to read, write, create, delete and administer.
pub(super) const ALL_RIGHTS: i32 = 31;

/// A frame ends too early, or has text that is not UTF-8.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MalformedFrame;

/// The first frame of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConnectRequest<'a> {
    pub last_zxid: i64,
    pub timeout_ms: i32,
    /// 0 asks for a new session.
    pub session: i64,
    pub password: &'a [u8],
}

impl<'a> ConnectRequest<'a> {
    /// # Errors
    /// The bytes are no such request.
    pub fn decode(frame: &'a [u8]) -> Result<Self, MalformedFrame> {
        let mut fields = JuteReader(frame);
        let _version = fields.int()?;
        let (last_zxid, timeout_ms, session) = (fields.long()?, fields.int()?, fields.long()?);
        Ok(Self { last_zxid, timeout_ms, session, password: fields.bytes()?.unwrap_or_default() })
    }
}

/// Every later frame of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ZooKeeperRequest<'a> {
    Ping,
    Close,
    Auth {
        scheme: &'a str,
        secret: &'a [u8],
    },
    Read(ReadRequest<'a>),
    Write(WriteRequest<'a>),
    /// The number of a call that is not served.
    Unsupported(i32),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReadRequest<'a> {
    Node {
        path: &'a str,
        part: NodePart,
        watch: bool,
    },
    AddWatch {
        path: &'a str,
        kind: WatchKind,
    },
    /// Asks whether the client has a watch of one of these kinds.
    CheckWatches {
        path: &'a str,
        kinds: &'static [WatchKind],
        removes: bool,
    },
    /// The watches that a client has after a reconnect.
    SetWatches(Vec<(&'a str, EarlierWatch)>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodePart {
    Stat,
    Data,
    Acl,
    Children { with_stat: bool },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum WatchKind {
    /// Fires once, when the node is created, changed or deleted.
    Data,
    /// Fires once.
    Children,
    Persistent,
    Recursive,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EarlierWatch {
    Of(WatchKind),
    /// A watch of a node that did not exist.
    Creation,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteRequest<'a> {
    Create(CreateRequest<'a>),
    /// The version -1 stands for any.
    Delete {
        path: &'a str,
        version: i32,
    },
    SetData {
        path: &'a str,
        data: Option<&'a [u8]>,
        version: i32,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CreateRequest<'a> {
    pub path: &'a str,
    pub data: Option<&'a [u8]>,
    pub mode: CreateMode,
    /// Whether the ACL gives all rights to all clients.
    pub is_open: bool,
    pub wants_stat: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CreateMode {
    /// Also a container.
    Persistent,
    Ephemeral,
    EphemeralSequential,
    /// Persistent and sequential, or with a TTL.
    Other,
}

impl<'a> ZooKeeperRequest<'a> {
    /// Returns the xid, which the reply repeats, and the request.
    ///
    /// # Errors
    /// The bytes are no request.
    pub fn decode(frame: &'a [u8]) -> Result<(i32, Self), MalformedFrame> {
        let mut fields = JuteReader(frame);
        let (xid, call) = (fields.int()?, fields.int()?);
        let request = match call {
            11 => Self::Ping,
            -11 => Self::Close,
            100 => {
                let _kind = fields.int()?;
                Self::Auth { scheme: fields.text()?, secret: fields.bytes()?.unwrap_or_default() }
            }
            1 | 15 | 19 => Self::Write(WriteRequest::Create(fields.create(call != 1)?)),
            2 => Self::Write(WriteRequest::Delete { path: fields.text()?, version: fields.int()? }),
            5 => Self::Write(WriteRequest::SetData {
                path: fields.text()?,
                data: fields.bytes()?,
                version: fields.int()?,
            }),
            3 => Self::Read(fields.read(NodePart::Stat)?),
            4 => Self::Read(fields.read(NodePart::Data)?),
            6 => Self::Read(fields.read(NodePart::Acl)?),
            8 | 12 => Self::Read(fields.read(NodePart::Children { with_stat: call == 12 })?),
            17 | 18 => Self::Read(fields.check_watches(call == 18)?),
            101 | 105 => Self::Read(fields.set_watches(call == 105)?),
            106 => Self::Read(fields.add_watch()?),
            _ => Self::Unsupported(call),
        };
        Ok((xid, request))
    }
}

/// The rest of a frame. It borrows all text and bytes, so an announced length allocates nothing.
struct JuteReader<'a>(&'a [u8]);

impl<'a> JuteReader<'a> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], MalformedFrame> {
        let (first, rest) = self.0.split_first_chunk().ok_or(MalformedFrame)?;
        self.0 = rest;
        Ok(*first)
    }

    fn int(&mut self) -> Result<i32, MalformedFrame> {
        self.array().map(i32::from_be_bytes)
    }

    fn long(&mut self) -> Result<i64, MalformedFrame> {
        self.array().map(i64::from_be_bytes)
    }

    fn bytes(&mut self) -> Result<Option<&'a [u8]>, MalformedFrame> {
        let Ok(length) = usize::try_from(self.int()?) else { return Ok(None) };
        self.0.split_off(..length).map(Some).ok_or(MalformedFrame)
    }

    fn text(&mut self) -> Result<&'a str, MalformedFrame> {
        str::from_utf8(self.bytes()?.unwrap_or_default()).map_err(|_| MalformedFrame)
    }

    fn create(&mut self, wants_stat: bool) -> Result<CreateRequest<'a>, MalformedFrame> {
        let (path, data) = (self.text()?, self.bytes()?);
        let mut is_open = false;
        for _ in 0..self.int()? {
            is_open |= (self.int()?, self.text()?, self.text()?) == (ALL_RIGHTS, "world", "anyone");
        }
        let mode = match self.int()? {
            0 | 4 => CreateMode::Persistent,
            1 => CreateMode::Ephemeral,
            3 => CreateMode::EphemeralSequential,
            _ => CreateMode::Other,
        };
        Ok(CreateRequest { path, data, mode, is_open, wants_stat })
    }

    fn read(&mut self, part: NodePart) -> Result<ReadRequest<'a>, MalformedFrame> {
        Ok(ReadRequest::Node { path: self.text()?, part, watch: part != NodePart::Acl && self.array()? != [0] })
    }

    fn add_watch(&mut self) -> Result<ReadRequest<'a>, MalformedFrame> {
        let path = self.text()?;
        let kind = match self.int()? {
            0 => WatchKind::Persistent,
            1 => WatchKind::Recursive,
            _ => return Err(MalformedFrame),
        };
        Ok(ReadRequest::AddWatch { path, kind })
    }

    fn check_watches(&mut self, removes: bool) -> Result<ReadRequest<'a>, MalformedFrame> {
        let path = self.text()?;
        let kinds: &[WatchKind] = match self.int()? {
            1 => &[WatchKind::Children],
            2 => &[WatchKind::Data],
            3 => &[WatchKind::Data, WatchKind::Children, WatchKind::Persistent, WatchKind::Recursive],
            4 => &[WatchKind::Persistent],
            5 => &[WatchKind::Recursive],
            _ => return Err(MalformedFrame),
        };
        Ok(ReadRequest::CheckWatches { path, kinds, removes })
    }

    fn set_watches(&mut self, has_persistent: bool) -> Result<ReadRequest<'a>, MalformedFrame> {
        use EarlierWatch::{Creation, Of};
        let _last_zxid = self.long()?;
        let one_time = [Of(WatchKind::Data), Creation, Of(WatchKind::Children)];
        let persistent = [Of(WatchKind::Persistent), Of(WatchKind::Recursive)].into_iter().filter(|_| has_persistent);
        let mut watches = Vec::new();
        for kind in one_time.into_iter().chain(persistent) {
            for _ in 0..self.int()? {
                watches.push((self.text()?, kind));
            }
        }
        Ok(ReadRequest::SetWatches(watches))
    }
}

#[cfg(test)]
mod tests {
    use bytes::BufMut as _;
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::super::replies::{ReplyBody, write_body, write_bytes};
    use super::*;

    proptest! {
        #[test]
        fn a_create_is_read_whole_and_refused_when_it_is_cut(path in ".{0,9}", data in vec(any::<u8>(), 0..9), cut: usize) {
            let mut frame = [7, 15].map(i32::to_be_bytes).concat();
            write_bytes(&mut frame, path.as_bytes());
            write_bytes(&mut frame, &data);
            write_body(&mut frame, &ReplyBody::OpenAcl);
            frame.put_i32(1);
            let mode = CreateMode::Ephemeral;
            let create = CreateRequest { path: &path, data: Some(&data), mode, is_open: true, wants_stat: true };
            let expected = ZooKeeperRequest::Write(WriteRequest::Create(create));
            prop_assert_eq!(ZooKeeperRequest::decode(&frame), Ok((7, expected)));
            prop_assert_eq!(ZooKeeperRequest::decode(&frame[..cut % frame.len()]), Err(MalformedFrame));
        }

        #[test]
        fn an_announced_length_gives_no_more_watches_than_the_frame_has_room_for(
            call in prop::sample::select(vec![1, 2, 5, 12, 18, 100, 101, 105, 106]),
            numbers in vec(prop::sample::select(vec![i32::MIN, -1, 0, 1, 4, i32::MAX]), 0..12),
        ) {
            let frame: Vec<u8> = [1, call].iter().chain(&numbers).flat_map(|number| number.to_be_bytes()).collect();
            let decoded = ZooKeeperRequest::decode(&frame);
            if let Ok((_, ZooKeeperRequest::Read(ReadRequest::SetWatches(watches)))) = decoded {
                prop_assert!(watches.len() < numbers.len());
            }
            prop_assert!(ConnectRequest::decode(&frame).is_err() || frame.len() >= 28);
        }
    }
}
