"""The admin, a health check, and one endpoint for clients with a token."""

from django.contrib import admin
from django.contrib.auth.admin import GroupAdmin
from django.contrib.auth.models import Group, User
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path

# Short pages leave the processor to the other scenes.
admin.ModelAdmin.list_per_page = 5
admin.ModelAdmin.actions = None
admin.site.enable_nav_sidebar = False
GroupAdmin.fields = ["name"]


def list_groups(request: HttpRequest) -> HttpResponse:
    owner = request.headers.get("Authorization", "").removeprefix("Bearer token-of-")
    if not User.objects.filter(username=owner).exists():
        return HttpResponse(status=401)
    return JsonResponse({"groups": list(Group.objects.values("id", "name"))})


urlpatterns = [
    path("admin/", admin.site.urls),
    path("api/groups", list_groups),
    path("healthz", lambda request: HttpResponse("ok")),
]
