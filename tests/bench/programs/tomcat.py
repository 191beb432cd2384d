"""Debian's Tomcat with its examples. It keeps logins in memory, and each process compiles a JSP at its first request."""

import random
import shutil
from pathlib import Path

from browser import Browser, request_once
from program import MEMBERS, PASSWORD, LoggedOut, Program

HOME = Path("/usr/share/tomcat10")
EXAMPLES = Path("/usr/share/tomcat10-examples/examples")

PROTECTED = "/examples/jsp/security/protected"
PAGES = [
    "/examples/jsp/dates/date.jsp",
    "/examples/jsp/jsp2/el/basic-arithmetic.jsp",
    "/examples/jsp/jsp2/tagfiles/products.jsp",
    "/examples/jsp/num/numguess.jsp",
    "/examples/jsp/tagplugin/foreach.jsp",
    "/examples/servlets/servlet/HelloWorldExample",
]

SERVER_XML = """\
<Server port="-1">
  <Service name="Catalina">
    <Connector address="127.0.0.1" port="{port}"/>
    <Engine name="Catalina" defaultHost="{default_host}">
      <Realm className="org.apache.catalina.realm.MemoryRealm"/>
      <Host name="localhost" appBase="webapps" autoDeploy="false"/>
    </Engine>
  </Service>
</Server>
"""

LOGIN_TEST = f"""
visit "$site{PROTECTED}/index.jsp" >/dev/null
visit "$site{PROTECTED}/j_security_check" -d "j_username=$member&j_password=$password" | grep -c 'You are logged in'
"""


class Tomcat(Program):
    name = "tomcat"
    check_path = "/examples/"
    trial_path = "/examples/jsp/"
    login_test = LOGIN_TEST
    login_cookie = "JSESSIONID"
    # Without its parameter, err.jsp answers 500 in every build.
    crawled_paths = [*PAGES, "/examples/jsp/", "/examples/jsp/snp/snoop.jsp", "/examples/jsp/error/err.jsp", "/robots.txt"]
    think_time_s = 4
    warm_up_actions = 5000

    def make_build(self, folder: Path, port: int, fault: str | None) -> list[str]:
        application = folder / "webapps/examples"
        shutil.copytree(EXAMPLES, application)
        shutil.copytree(HOME / "skel/conf", folder / "conf")
        (folder / "temp").mkdir()

        users = "".join(f'<user username="{member}" password="{PASSWORD}" roles="tomcat"/>' for member in MEMBERS)
        (folder / "conf/tomcat-users.xml").write_text(f"<tomcat-users>{users}</tomcat-users>")
        default_host = "www.example.com" if fault == "host-refused" else "localhost"
        (folder / "conf/server.xml").write_text(SERVER_XML.format(port=port, default_host=default_host))

        if fault == "no-taglib":
            shutil.rmtree(application / "WEB-INF/lib")
        elif fault == "no-work-folder":
            # A file takes the folder's place, because permissions would not stop root.
            (folder / "work").touch()
        elif fault == "no-listener":
            (application / "WEB-INF/classes/listeners/ContextListener.class").unlink()
        elif fault == "redirect-loop":
            (application / "jsp/index.html").unlink()
            (application / "jsp/index.jsp").write_text('<% response.sendRedirect("/examples/jsp"); %>')
        elif fault == "login-fails":
            (folder / "conf/tomcat-users.xml").write_text("<tomcat-users/>")

        return ["env", f"CATALINA_BASE={folder}", "CATALINA_OPTS=-Xmx128m -XX:+UseSerialGC", f"{HOME}/bin/catalina.sh", "run"]

    def log_in(self, browser: Browser, member: str) -> None:
        page = browser.open(f"{PROTECTED}/index.jsp")
        if "j_security_check" in page.text:
            page = browser.open(f"{PROTECTED}/j_security_check", {"j_username": member, "j_password": PASSWORD})
        page.expect("You are logged in")

    def act(self, browser: Browser, member: str) -> None:
        action = random.choice(["read", "read", "account", "post"])
        if action == "read":
            browser.open(random.choice(PAGES))
        elif action == "post":
            form = {"firstname": member, "lastname": "Miller"}
            browser.open("/examples/servlets/servlet/RequestParamExample", form).expect("Miller")
        elif "j_security_check" in browser.open(f"{PROTECTED}/index.jsp").text:
            raise LoggedOut

    def use_token(self, owner: str) -> None:
        # No example checks a token, but this one answers with JSON.
        headers = {"Authorization": f"Bearer token-of-{owner}", "Accept": "application/json"}
        request_once(self.site.port, "/examples/servlets/servlet/RequestHeaderExample", headers)
