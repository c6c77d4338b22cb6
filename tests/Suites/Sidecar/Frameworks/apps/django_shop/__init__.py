"""A shop in Django 6, with its pool, a router, ATOMIC_REQUESTS, users, mail and a table of tasks."""
