"""Settings for trying the example on your own machine."""

from pathlib import Path

DEBUG = True
SECRET_KEY = "django-insecure-example"
ROOT_URLCONF = "shop.urls"
LOGIN_REDIRECT_URL = "/webhooks"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
]
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": Path(__file__).parent.parent / "shop.db",
        # Surehook also writes to this file. PostgreSQL and MySQL need no options.
        "OPTIONS": {"transaction_mode": "IMMEDIATE", "init_command": "PRAGMA journal_mode = WAL"},
    }
}
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "shop"]

INSTALLED_APPS += ["surehook.django"]
