"""django_app.py under ASGI, with what Django 6 adds: its pool, asynchronous views and tasks."""
import asyncio
import contextvars
import os
import sys
import threading

import ccr
import httpx
import uvicorn
from django.core.asgi import get_asgi_application
from django.db import connection
from django.http import HttpResponse, StreamingHttpResponse
from django.tasks import task
from django.tasks.backends.dummy import DummyBackend
from django.urls import path
from django_app import CALLS, STEPS, Entry, urlpatterns

sys.modules["django_asgi_app"] = sys.modules[__name__]
late_tasks = set()


class Broker(DummyBackend):
    def enqueue(self, task, args, kwargs):
        sys.stderr.write(f"queued {args[0]}\n")
        return super().enqueue(task, args, kwargs)


@task
def ship(id):
    """No worker runs it."""


def release(id):
    """Other requests get each connection of the pool, while this one's transaction is open."""
    def others():
        for number in range(6):
            Entry.objects.create(id=f"{id}-other{number}")
            connection.close()

    connection.close()
    (thread := threading.Thread(target=contextvars.Context().run, args=(others,))).start()
    thread.join()


STEPS |= {"release": release, "task": ship.enqueue}


async def write(id):
    await Entry.objects.acreate(id=id)
    await Entry.objects.using("stock").acreate(id=id)


async def arun(request):
    async def work():
        await write(id := request.GET["id"])
        await ship.aenqueue(id)
        async with httpx.AsyncClient() as client:
            (await client.post(f"{CALLS}/billing/charges/{id}")).raise_for_status()
        if request.GET["do"] == "fail":
            raise ValueError("The work has failed.")

    try:
        await ccr.arun(work)
        return HttpResponse("committed")
    except ccr.TransactionError as error:
        return HttpResponse(error.state)


async def astream(request):
    async def chunks():
        yield b"written "
        await write(request.GET["id"])
        yield b"late"

    return StreamingHttpResponse(chunks())


async def late(request):
    async def work(id):
        await asyncio.sleep(0.3)
        sys.stderr.write(f"begins {id}\n")
        try:
            await asyncio.to_thread(lambda: (Entry.objects.create(id=id), connection.close()))
            sys.stderr.write(f"written {id}\n")
        except ccr.TransactionError:
            sys.stderr.write(f"refused {id}\n")

    late_tasks.add(asyncio.create_task(work(request.GET["id"])))
    return HttpResponse()


urlpatterns += [path("arun", arun), path("astream", astream), path("late", late)]
uvicorn.run(get_asgi_application(), port=int(os.environ["PORT"]), log_level="warning", lifespan="off")
