"""The application of FrameworkTest, in Django. As a program, it serves WSGI."""
import contextlib
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from wsgiref.simple_server import WSGIServer, make_server

import ccr
import django
import requests
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models, transaction
from django.http import HttpResponse, HttpResponseRedirect, StreamingHttpResponse
from django.urls import path
from django.utils.deprecation import MiddlewareMixin

CALLS = os.environ["CCR_CALLS"]
SIDECAR = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "USER": "ccr", "CONN_MAX_AGE": None}
if django.VERSION >= (6,):
    SIDECAR |= {"CONN_MAX_AGE": 0, "OPTIONS": {"pool": {"min_size": 1, "max_size": 3}}}
settings.configure(
    DATABASES={
        "default": SIDECAR | {"NAME": "orders"},
        "stock": SIDECAR | {"NAME": "stock"},
        "direct": SIDECAR | {"NAME": "orders", "PORT": os.environ["DIRECT_PORT"]},
    },
    MIDDLEWARE=["ccr.django.middleware", f"{__name__}.Early"],
    ROOT_URLCONF=__name__,
    TASKS={"default": {"BACKEND": "django_asgi_app.Broker"}},
    SECRET_KEY="test",
    LOGGING_CONFIG=None,
)


class Early(MiddlewareMixin):
    def process_request(self, request):
        return HttpResponseRedirect("/early/") if request.path == "/early" else None


application = get_wsgi_application()


class Entry(models.Model):
    id = models.TextField(primary_key=True)

    class Meta:
        app_label = "shop"
        db_table = "ledger"


def write(id):
    Entry.objects.create(id=id)
    Entry.objects.using("stock").create(id=id)


def hooked(id):
    def hook():
        Entry.objects.using("stock").create(id=f"{id}-hook")
        sys.stderr.write(f"committed {id}\n")

    with transaction.atomic():
        Entry.objects.create(id=f"{id}-own")
        transaction.on_commit(hook)


def undone(id):
    with contextlib.suppress(ValueError), transaction.atomic():
        hooked(f"{id}-undone")
        fail(id)


@transaction.atomic
def strict(id):
    connection.cursor().execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    connection.cursor().execute("SELECT write_level(%s)", [id])


def fail(_):
    raise ValueError("The work has failed.")


STEPS = {
    "write": write,
    "hooked": hooked,
    "undone": undone,
    "strict": strict,
    "fail": fail,
    "conflict": lambda _: connection.cursor().execute("SELECT conflict()"),
    "call": lambda id: requests.post(f"{CALLS}/billing/charges/{id}").raise_for_status(),
    "careless": lambda _: requests.post(f"{CALLS}/billing/careless"),
    "direct": lambda id: Entry.objects.using("direct").create(id=id),
    "reconnect": lambda _: (Entry.objects.exists(), connection.close()),
    "away": lambda id: requests.get(f"{CALLS}/billing/away/{id}").raise_for_status(),
}


def work(request):
    for step in request.GET["do"].split(","):
        STEPS[step](request.GET["id"])
    return HttpResponse(status=int(request.GET["status"]))


def run(request):
    Entry.objects.create(id=f"{request.GET['id']}-before")
    try:
        ccr.run(lambda: work(request))
        return HttpResponse("committed")
    except ccr.TransactionError as error:
        return HttpResponse(error.state)
    finally:
        Entry.objects.create(id=f"{request.GET['id']}-after")


urlpatterns = [
    path("work", work),
    path("run", run),
    path("stream", lambda request: StreamingHttpResponse(work(one).content for one in [request])),
]


class Server(WSGIServer):
    """Its threads keep their connections, as those of a production server do."""

    request_queue_size = 128
    threads = ThreadPoolExecutor(3)

    def process_request(self, request, address):
        served = self.threads.submit(self.finish_request, request, address)
        served.add_done_callback(lambda _: self.shutdown_request(request))


if __name__ == "__main__":
    make_server("127.0.0.1", int(os.environ["PORT"]), application, Server).serve_forever()
