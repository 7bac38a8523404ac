from django.contrib.auth.models import User
from django.test import TestCase
from surehook.django import enqueued
from surehook.testing import capture


class WebhookTests(TestCase):
    def setUp(self) -> None:
        self.client.force_login(User.objects.create(pk=7))

    def test_paying_enqueues_an_event(self) -> None:
        self.client.post("/orders")
        [event] = enqueued()
        self.assertEqual((event.type, event.tenant, event.data["total"]), ("order.paid", "7", "12.50"))

    def test_the_portal_link_is_for_the_signed_in_customer(self) -> None:
        with capture():
            self.assertContains(self.client.post("/webhooks"), "tenant=7")
