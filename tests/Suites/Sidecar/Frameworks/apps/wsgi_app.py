"""django_app.py behind the middleware for any WSGI application, in place of Django's."""
import os
from wsgiref.simple_server import make_server

import ccr.wsgi
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django_app import Server

settings.MIDDLEWARE = settings.MIDDLEWARE[1:]
make_server("127.0.0.1", int(os.environ["PORT"]), ccr.wsgi.Middleware(get_wsgi_application()), Server).serve_forever()
