"""Makes the database, with an account and a group for each member. usage: add_data.py PASSWORD MEMBER..."""

import sys

import django
from django.apps import apps
from django.core.management import call_command

django.setup()
call_command("migrate")

password, *members = sys.argv[1:]
for member in members:
    apps.get_model("auth.User").objects.create_superuser(member, password=password)
    apps.get_model("auth.Group").objects.create(name=member)
