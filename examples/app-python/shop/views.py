from decimal import Decimal

from django.contrib.auth.decorators import login_required
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_POST
from surehook import Surehook
from surehook.django import enqueue

from .models import Order

hooks = Surehook()


@login_required
@require_POST
def pay(request: HttpRequest) -> HttpResponse:
    assert request.user.is_authenticated  # for the type checker
    order = Order(customer=request.user, total=Decimal("12.50"))
    with transaction.atomic():
        order.save()
        enqueue("order.paid", {"order": order.id, "total": order.total}, tenant=order.customer_id)
    return redirect("/webhooks")


@login_required
def webhooks(request: HttpRequest) -> HttpResponse:
    assert request.user.is_authenticated  # for the type checker
    if request.method == "POST":
        return HttpResponse(hooks.portal_url(request.user.pk))
    return render(request, "webhooks.html", {"surehook": hooks.url})
