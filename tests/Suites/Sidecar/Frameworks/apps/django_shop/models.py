from django.db import models
from django.tasks.backends.dummy import DummyBackend


class Product(models.Model):
    name = models.TextField(unique=True)
    stock = models.IntegerField()


class Order(models.Model):
    customer = models.ForeignKey("auth.User", models.PROTECT, db_constraint=False)
    product = models.ForeignKey(Product, models.PROTECT)
    count = models.IntegerField()


class Job(models.Model):
    task = models.TextField()
    args = models.JSONField()


class TableBackend(DummyBackend):
    def enqueue(self, task, args, kwargs):
        Job.objects.create(task=task.name, args=args)
        return super().enqueue(task, args, kwargs)


class Router:
    def db_for_read(self, model, **hints):
        return "replica" if model is Product else None

    def db_for_write(self, model, **hints):
        return "default"

    def allow_relation(self, *records, **hints):
        return True
