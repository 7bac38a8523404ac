from django.apps import AppConfig


class SurehookConfig(AppConfig):
    name = "surehook.django"
    label = "surehook"
