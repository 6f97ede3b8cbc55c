//! Serves gRPC calls within limits. Knows nothing of etcd or xDS.
//!
//! tonic frames the messages as plain bytes, so that its generic code is compiled once and not for each method.

use std::sync::atomic::Ordering;

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::{Buf as _, BufMut as _, Bytes};
use prost::Message;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::codec::{BufferSettings, DecodeBuf, Decoder, EncodeBody, EncodeBuf, Encoder};
use tonic::{Status, Streaming};

use super::counters::{GaugeGuard, HttpCounters};
use super::error_response::with_type;
use super::listener::Transport;

/// Maximum number of open gRPC streams.
const GRPC_STREAMS_MAX: u64 = 16_384;

/// Answers a call that has one request and one response.
#[cfg(feature = "etcd")]
pub(crate) fn reply(message: &impl Message) -> Response {
    let (sender, receiver) = mpsc::channel(1);
    sender.try_send(Ok(message.encode_to_vec())).expect("the channel is new");
    let mut response = response(receiver);
    response.extensions_mut().insert(super::unsent::CompleteResponse { bytes: message.encoded_len() as u64 });
    response
}

/// Reads the request of a call that has only one.
#[cfg(feature = "etcd")]
pub(crate) async fn request<M: Message + Default>(counters: &HttpCounters, body: Body) -> Result<M, Status> {
    let bytes = super::request_json::read_in_time(body, counters).await?;
    let message = messages(Body::from(bytes), super::BODY_BYTES_MAX).message().await?;
    decode(message.ok_or_else(|| Status::invalid_argument("the call has no message"))?)
}

/// Reads the only request of a call that needs no token. Such callers must not use up the bytes that all bodies share.
#[cfg(feature = "etcd")]
pub(crate) async fn anonymous_request<M: Message + Default>(body: Body) -> Result<M, Status> {
    let message = tokio::time::timeout(super::request_json::BODY_WAIT_MAX, messages(body, 1_024).message()).await;
    decode(message.unwrap_or(Ok(None))?.ok_or_else(|| Status::invalid_argument("the call has no message"))?)
}

/// Answers a call with streams in both directions. `serve` runs in a task of its own until it returns, or the server
/// closes.
pub(crate) fn stream<F>(
    transport: Transport,
    body: Body,
    request_bytes_max: usize,
    serve: impl FnOnce(GrpcStream) -> F,
) -> Response
where
    F: Future<Output = Result<(), Status>> + Send + 'static,
{
    let (responses, receiver) = mpsc::channel(1);
    let serving =
        Box::pin(serve(GrpcStream { requests: messages(body, request_bytes_max), responses: responses.clone() }));
    let panics = transport.panics.clone();
    tokio::spawn(panics.contained("serves a gRPC stream", async move {
        if let Err(status) = run_stream(&transport, serving).await {
            // Sending fails if the client is gone, which is the usual end of a stream.
            if responses.send(Err(Box::new(status))).await.is_ok() {
                transport.counters.grpc_errors.fetch_add(1, Ordering::Relaxed);
            }
        }
    }));
    response(receiver)
}

async fn run_stream(transport: &Transport, serving: impl Future<Output = Result<(), Status>>) -> Result<(), Status> {
    let _open = GaugeGuard::new(&transport.counters.grpc_streams_open);
    if transport.counters.grpc_streams_open.load(Ordering::Relaxed) > GRPC_STREAMS_MAX {
        return Err(limited(&transport.counters, "open gRPC streams", GRPC_STREAMS_MAX as usize));
    }
    let mut closing = transport.closing.clone();
    tokio::select! {
        biased;
        _ = closing.wait_for(|is_closing| *is_closing) => Err(Status::unavailable("the agent is shutting down")),
        result = serving => result,
    }
}

/// Counts a refusal at a limit, and returns its error.
pub(crate) fn limited(counters: &HttpCounters, what: &str, limit: usize) -> Status {
    counters.grpc_limited.fetch_add(1, Ordering::Relaxed);
    Status::resource_exhausted(format!("the limit of {limit} {what} is reached; end some, or use another agent"))
}

/// The server's side of a call with streams in both directions.
pub(crate) struct GrpcStream {
    requests: Streaming<Bytes>,
    responses: mpsc::Sender<EncodedResponse>,
}

impl GrpcStream {
    /// The next request; `None` if the client sends no more. The future can be dropped without losing a request.
    pub(crate) async fn receive<M: Message + Default>(&mut self) -> Result<Option<M>, Status> {
        self.requests.message().await?.map(decode).transpose()
    }

    /// Sends a response. Waits while the client has not read earlier ones.
    pub(crate) async fn send(&mut self, message: &impl Message) -> Result<(), Status> {
        self.responses.send(Ok(message.encode_to_vec())).await.map_err(|_| Status::cancelled("the client is gone"))
    }

    /// Waits until the client reads no more responses.
    #[cfg(feature = "etcd")]
    pub(crate) fn closed(&self) -> impl Future<Output = ()> + use<> {
        let responses = self.responses.clone();
        async move { responses.closed().await }
    }
}

/// The error is boxed, because each channel reserves room for 32 of these.
type EncodedResponse = Result<Vec<u8>, Box<Status>>;

fn messages(body: Body, bytes_max: usize) -> Streaming<Bytes> {
    Streaming::new_request(BytesCodec, body, None, Some(bytes_max))
}

fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(|error| Status::invalid_argument(error.to_string()))
}

fn response(messages: mpsc::Receiver<EncodedResponse>) -> Response {
    let messages = ReceiverStream::new(messages).map(|message| message.map_err(|status| *status));
    let body = EncodeBody::new_server(BytesCodec, messages, None, Default::default(), None);
    with_type(StatusCode::OK, "application/grpc", Body::new(body))
}

struct BytesCodec;

impl BytesCodec {
    /// Most streams are idle, so their buffers start smaller than tonic's 8 KiB.
    fn buffers() -> BufferSettings {
        BufferSettings::new(256, 32 * 1024)
    }
}

impl Encoder for BytesCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        Self::buffers()
    }
}

impl Decoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining())))
    }

    fn buffer_settings(&self) -> BufferSettings {
        Self::buffers()
    }
}

impl From<super::error_response::ErrorResponse> for Status {
    fn from(error: super::error_response::ErrorResponse) -> Self {
        match error.status {
            StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE => Self::invalid_argument(error.text),
            StatusCode::NOT_FOUND | StatusCode::CONFLICT => Self::failed_precondition(error.text),
            StatusCode::FORBIDDEN => Self::permission_denied(error.text),
            _ => Self::unavailable(error.text),
        }
    }
}
