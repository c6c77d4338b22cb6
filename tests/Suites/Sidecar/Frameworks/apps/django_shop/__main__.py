import os

import uvicorn
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.management import call_command
from django.db import connections

DATABASE = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "USER": "ccr", "NAME": "application"}
settings.configure(
    DATABASES={
        "default": DATABASE | {"ATOMIC_REQUESTS": True, "OPTIONS": {"pool": True}},
        "replica": DATABASE | {"OPTIONS": {"pool": True}},
    },
    DATABASE_ROUTERS=["django_shop.models.Router"],
    EMAIL_BACKEND="django.core.mail.backends.filebased.EmailBackend",
    EMAIL_FILE_PATH="mails",
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django_shop"],
    LOGGING_CONFIG=None,
    MIDDLEWARE=["ccr.django.middleware"] if "CCR_SOCKET" in os.environ else [],
    ROOT_URLCONF="django_shop.views",
    SECRET_KEY="test",
    TASKS={"default": {"BACKEND": "django_shop.models.TableBackend"}},
)
application = get_asgi_application()
call_command("migrate", verbosity=0)
call_command("migrate", run_syncdb=True, verbosity=0)
connections.close_all()
uvicorn.run(application, port=int(os.environ["PORT"]), log_level="warning", lifespan="off")
