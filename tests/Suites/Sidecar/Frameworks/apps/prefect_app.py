"""Prefect's server, which has FastAPI, SQLAlchemy and asyncpg."""
import os

import uvicorn

os.environ.update(
    PREFECT_API_DATABASE_CONNECTION_URL=f"postgresql+asyncpg://ccr@127.0.0.1:{os.environ['PGPORT']}/application",
    PREFECT_API_BLOCKS_REGISTER_ON_START="false",
    PREFECT_API_SERVICES_EVENT_PERSISTER_FLUSH_INTERVAL="0.5",
    PREFECT_CLOUD_ENABLE_ORCHESTRATION_TELEMETRY="false",
    PREFECT_SERVER_ANALYTICS_ENABLED="false",
    PREFECT_UI_ENABLED="false",
)


def with_ccr(app):
    """Prefect publishes an event as soon as a state changes. That must wait for the real commit."""
    import ccr.asgi
    from prefect.server.events.clients import PrefectServerEventsClient as Client
    emit = Client.emit

    async def publish(event):
        async with Client() as client:
            await emit(client, event)

    async def emit_after_commit(client, event):
        if not ccr.token():
            return await emit(client, event)
        ccr.after_commit(lambda: publish(event))
        return event.receive()

    Client.emit = emit_after_commit
    return ccr.asgi.Middleware(app)


def main():
    from prefect.server.api.server import create_app
    app = with_ccr(create_app()) if "CCR_SOCKET" in os.environ else create_app()
    uvicorn.run(app, port=int(os.environ["PORT"]), log_level="warning")


main()
