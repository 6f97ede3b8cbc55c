import fastapi
import tidings
import tidings.uvicorn
import uvicorn

member = tidings.AsyncMember()
app = fastapi.FastAPI()


@app.get("/orders")
async def orders() -> dict[str, str]:
    return {"answered by": member.name}


tidings.uvicorn.Server(uvicorn.Config(app, port=0, timeout_graceful_shutdown=20), member, "payments").run()
