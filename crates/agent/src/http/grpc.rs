//! Serves gRPC calls within limits. Knows nothing of the APIs.
//!
//! tonic frames the responses as plain bytes, so that its generic code is compiled once and not for each method.

use crate::catalog::caller::{caller, run_for_caller};
use std::sync::atomic::Ordering;

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::BufMut as _;
use prost::Message;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::codec::{BufferSettings, EncodeBody, EncodeBuf, Encoder};

use super::counters::{GaugeGuard, HttpCounters};
use super::error_response::with_type;
use super::grpc_framing::MessageReader;
use super::listener::Transport;
use super::token_end::{TOKEN_ENDED, until_token_ends};

/// Maximum number of open gRPC streams.
const GRPC_STREAMS_MAX: u64 = 16_384;

/// Answers a call that has one request and one response.
#[cfg(any(feature = "etcd", feature = "nacos"))]
pub fn reply(message: &impl Message) -> Response {
    let (sender, receiver) = mpsc::channel(1);
    sender.try_send(Ok(message.encode_to_vec())).expect("the channel is new");
    let mut response = response(receiver);
    response.extensions_mut().insert(super::unsent::CompleteResponse { bytes: message.encoded_len() as u64 });
    response
}

/// Reads the request of a call that has only one.
#[cfg(any(feature = "etcd", feature = "nacos"))]
pub async fn request<M: Message + Default>(counters: &HttpCounters, body: Body) -> Result<M, Status> {
    let bytes = super::request_json::read_in_time(body, counters).await?;
    decode(super::grpc_framing::first_message(&bytes)?)
}

/// Reads the only request of a call that needs no token. Such callers must not use up the bytes that all bodies share.
#[cfg(feature = "etcd")]
pub async fn anonymous_request<M: Message + Default>(body: Body) -> Result<M, Status> {
    let bytes = super::request_json::read_at_most(body, 1_024, &HttpCounters::default()).await?;
    decode(super::grpc_framing::first_message(&bytes)?)
}

/// Answers a call with streams in both directions. `serve` runs in a task of its own until it returns, the server
/// closes, or the token of the call ends.
pub fn stream<F>(
    transport: Transport,
    body: Body,
    request_bytes_max: usize,
    serve: impl FnOnce(GrpcStream) -> F,
) -> Response
where
    F: Future<Output = Result<(), Status>> + Send + 'static,
{
    let (responses, receiver) = mpsc::channel(1);
    let requests = MessageReader::new(body, request_bytes_max, transport.counters.clone());
    let serving = Box::pin(run_for_caller(caller(), serve(GrpcStream { requests, responses: responses.clone() })));
    let serving = until_token_ends(serving);
    let serving = async { serving.await.unwrap_or_else(|| Err(token_ended())) };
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

/// After this status, clients connect again. Their token is then refused, or accepted with the rights that it has kept.
pub fn token_ended() -> Status {
    Status::unavailable(TOKEN_ENDED)
}

/// Counts a refusal at a limit, and returns its error.
pub fn limited(counters: &HttpCounters, what: &str, limit: usize) -> Status {
    counters.grpc_limited.fetch_add(1, Ordering::Relaxed);
    Status::resource_exhausted(format!("the limit of {limit} {what} is reached; end some, or use another agent"))
}

/// The server's side of a call with streams in both directions.
pub struct GrpcStream {
    requests: MessageReader,
    responses: mpsc::Sender<EncodedResponse>,
}

impl GrpcStream {
    /// The next request; `None` if the client sends no more. The future can be dropped without losing a request.
    pub async fn receive<M: Message + Default>(&mut self) -> Result<Option<M>, Status> {
        self.requests.next().await?.map(|bytes| decode(&bytes)).transpose()
    }

    /// Sends a response. Waits while the client has not read earlier ones.
    pub async fn send(&mut self, message: &impl Message) -> Result<(), Status> {
        self.responses.send(Ok(message.encode_to_vec())).await.map_err(|_| Status::cancelled("the client is gone"))
    }

    /// Waits until the client reads no more responses.
    #[cfg(feature = "etcd")]
    pub fn closed(&self) -> impl Future<Output = ()> + use<> {
        let responses = self.responses.clone();
        async move { responses.closed().await }
    }
}

/// The error is boxed, because each channel reserves room for 32 of these.
type EncodedResponse = Result<Vec<u8>, Box<Status>>;

fn decode<M: Message + Default>(bytes: &[u8]) -> Result<M, Status> {
    M::decode(bytes).map_err(|error| Status::invalid_argument(error.to_string()))
}

fn response(messages: mpsc::Receiver<EncodedResponse>) -> Response {
    let messages = ReceiverStream::new(messages).map(|message| message.map_err(|status| *status));
    let body = EncodeBody::new_server(BytesCodec, messages, None, Default::default(), None);
    with_type(StatusCode::OK, "application/grpc", Body::new(body))
}

struct BytesCodec;

impl Encoder for BytesCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&message);
        Ok(())
    }

    /// Most streams are idle, so their buffers start smaller than tonic's 8 KiB.
    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(256, 32 * 1024)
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
