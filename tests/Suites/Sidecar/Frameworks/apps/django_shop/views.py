from django.contrib.auth.models import User
from django.db import transaction
from django.db.models import F
from django.http import HttpResponse
from django.tasks import task
from django.urls import path

from .models import Order, Product


@task
def ship(name):
    """No worker runs it."""


def add_product(request, name):
    Product.objects.create(name=name, stock=10)
    return HttpResponse()


@transaction.non_atomic_requests
def order(request, name):
    product = Product.objects.get(name=name)  # The replica has the row of the request before.
    with transaction.atomic():
        customer, _ = User.objects.get_or_create(username=name, email=f"{name}@example.com")
        Product.objects.filter(id=product.id).update(stock=F("stock") - 3)
        Order.objects.create(customer=customer, product=product, count=3)
        ship.enqueue(name)
        transaction.on_commit(lambda: customer.email_user(f"{name} has {Product.objects.get(name=name).stock}", ""))
    return HttpResponse()


urlpatterns = [path("products/<name>", add_product), path("orders/<name>", order)]
