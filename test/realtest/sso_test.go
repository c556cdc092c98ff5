//go:build real

package realtest

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const keycloakVersion = "26.5.6"

const keycloakRealm = `{"realm": "acme", "enabled": true, "oauth2DevicePollingInterval": 1, "groups": [{"name": "sre"}],
	"clients": [{"clientId": "andon", "secret": "client-secret", "redirectUris": ["*"],
		"attributes": {"oauth2.device.authorization.grant.enabled": "true"},
		"protocolMappers": [{"name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
			"config": {"claim.name": "groups", "full.path": "false", "id.token.claim": "true", "userinfo.token.claim": "true"}}]}],
	"users": [{"username": "oncall-1", "enabled": true, "email": "pager@acme.example", "firstName": "On", "lastName": "Call",
		"groups": ["/sre"], "credentials": [{"type": "password", "value": "user-password"}]}]}`

// startKeycloak starts Keycloak with a realm. It returns the base URL, a function that calls the admin API, and the process.
func startKeycloak(t *testing.T, realm string) (base string, admin func(method, path, body string) string, server *process) {
	t.Helper()
	dir := installOnce(t, "keycloak", keycloakVersion, func(dir string) {
		runInstaller(t, "Keycloak", debianProgram(t, "mvn", "maven"), "-q", "-B", "dependency:copy", "-DoutputDirectory="+dir,
			"-Dartifact=org.keycloak:keycloak-quarkus-dist:"+keycloakVersion+":tar.gz")
		archive := filepath.Join(dir, "keycloak-quarkus-dist-"+keycloakVersion+".tar.gz")
		runInstaller(t, "Keycloak", "tar", "-xzf", archive, "-C", dir, "--strip-components=1")
		runInstaller(t, "Keycloak", filepath.Join(dir, "bin", "kc.sh"), "build", "--db=dev-mem")
	})
	address := freeAddress(t)
	host, port, _ := strings.Cut(address, ":")
	base = "http://" + address
	env := []string{"KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD=admin", "JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1"}
	server = startProcess(t, dir, env, filepath.Join(dir, "bin", "kc.sh"), "start", "--optimized", "--cache=local", "--http-enabled=true",
		"--http-host="+host, "--http-port="+port, "--hostname="+base)
	server.awaitReady(t, base+"/realms/master")
	admin = func(method, path, body string) string {
		t.Helper()
		login := send(t, http.MethodPost, base+"/realms/master/protocol/openid-connect/token",
			"grant_type=password&client_id=admin-cli&username=admin&password=admin",
			map[string]string{"Content-Type": "application/x-www-form-urlencoded"})
		token, _ := decode[map[string]any](t, login.body)["access_token"].(string)
		r := send(t, method, base+"/admin/realms"+path, body, bearer(token))
		if r.status >= 300 {
			t.Fatalf("%s %s: %d %s", method, path, r.status, r.body)
		}
		return r.body
	}
	admin(http.MethodPost, "", realm)
	return base, admin, server
}

// An ssoBrowser keeps cookies, follows redirects and submits Keycloak's forms.
type ssoBrowser struct {
	cookies   map[string]string
	passwords int // how often it has entered the password
}

var (
	formAction  = regexp.MustCompile(`<form [^>]*action="([^"]+)"`)
	hiddenCode  = regexp.MustCompile(`name="code" value="([^"]*)"`)
	printedLink = regexp.MustCompile(`http://\S+\?\S+`)
)

func (b *ssoBrowser) visit(t *testing.T, address string) {
	t.Helper()
	method, form := http.MethodGet, url.Values{}
	for range 20 {
		req, _ := http.NewRequest(method, address, strings.NewReader(form.Encode()))
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		for name, value := range b.cookies {
			req.AddCookie(&http.Cookie{Name: name, Value: value})
		}
		resp, err := client.Transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		page, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		for _, c := range resp.Cookies() {
			if b.cookies[c.Name] = c.Value; c.Value == "" {
				delete(b.cookies, c.Name)
			}
		}
		next := resp.Header.Get("Location")
		method, form = http.MethodGet, nil
		if action := formAction.FindSubmatch(page); action != nil {
			next, method = html.UnescapeString(string(action[1])), http.MethodPost
			if code := hiddenCode.FindSubmatch(page); code != nil {
				form = url.Values{"code": {string(code[1])}, "accept": {"Yes"}}
			} else {
				form = url.Values{"username": {"oncall-1"}, "password": {"user-password"}}
				b.passwords++
			}
		}
		if next == "" {
			return
		}
		target, err := req.URL.Parse(next)
		if err != nil {
			t.Fatal(err)
		}
		address = target.String()
	}
	t.Fatalf("The log-in does not end; it is at %s", address)
}

func TestSingleSignOn_Keycloak(t *testing.T) {
	base, admin, _ := startKeycloak(t, keycloakRealm)
	const gateway = "gateway: {upstreams: [{name: sim, wire: all, base_url: 'sim:'}], models: [{name: sim-large, upstream: sim}]}\n"
	a := startAndon(t, gateway+pageBlock(t, "single-sign-on.md", "keycloak", "  url: https://andon.example.com:7070\n", "",
		"https://login.example.com", base), "OIDC_SECRET=client-secret")
	home, browser := t.TempDir(), &ssoBrowser{cookies: map[string]string{}}
	// run runs a command as the user, opens the links that it prints, and returns its output and whether it succeeded.
	run := func(args ...string) (string, bool) {
		t.Helper()
		env := []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home, "ANDON_SERVER=" + a.control, "ANDON_TOKEN=",
			"SSH_CONNECTION=", "SSH_CLIENT=", "SSH_TTY="}
		p, visited := startProcess(t, home, env, andonProgram, args...), 0
		eventually(t, "andon "+args[0]+" has ended", func() error {
			select {
			case <-p.exited:
				return nil
			default:
			}
			if links := printedLink.FindAllString(p.output(), -1); len(links) > visited {
				time.Sleep(2500 * time.Millisecond) // A person needs longer than the first poll.
				browser.visit(t, links[visited])
				visited++
			}
			return fmt.Errorf("it has printed %q", p.output())
		})
		return p.output(), p.cmd.ProcessState.Success()
	}
	type operator struct {
		Name, Role string
		Until      time.Time `json:"stepped_up_until"`
	}
	logIn := func(passwords int, args ...string) operator {
		t.Helper()
		if out, ok := run(args...); !ok || browser.passwords != passwords {
			t.Fatalf("andon %v: the password was entered %d times in all, want %d\n%s", args, browser.passwords, passwords, out)
		}
		out, _ := run("auth", "whoami", "-o", "json")
		return decode[operator](t, out)
	}

	first := logIn(1, "login")
	if first.Name != "oncall-1" || first.Role != "responder" {
		t.Errorf("After a device log-in: %+v", first)
	}
	if reused := logIn(1, "login", "--browser"); reused.Until.After(first.Until.Add(time.Second)) {
		t.Errorf("A reused session of the provider counts as a new authentication: %+v", reused)
	}
	// Without a terminal, the step-up begins with a code. Keycloak reuses its session, which is still recent enough.
	if reused := logIn(1, "step-up"); reused.Until.After(first.Until.Add(time.Second)) {
		t.Errorf("A reused session of the provider extends the step-up: %+v", reused)
	}
	if fresh := logIn(2, "step-up", "--browser"); !fresh.Until.After(first.Until) {
		t.Errorf("The step-up is not newer than the first log-in: %+v", fresh)
	}
	clear(browser.cookies) // a private window
	logIn(3, "step-up", "--device")

	idOf := func(path string) string {
		return decode[[]struct{ ID string }](t, admin(http.MethodGet, path, ""))[0].ID
	}
	admin(http.MethodPut, "/acme/clients/"+idOf("/acme/clients?clientId=andon"), `{"attributes": {"oauth2.device.authorization.grant.enabled": "false"}}`)
	if out, ok := run("auth", "login"); ok || !strings.Contains(out, "andon auth login --browser") {
		t.Errorf("Without the device flow, andon auth login prints: %s", out)
	}

	admin(http.MethodDelete, "/acme/users/"+idOf("/acme/users")+"/groups/"+idOf("/acme/groups"), "")
	if out, ok := run("auth", "login", "--browser"); ok {
		t.Errorf("A user without a group has logged in: %s", out)
	}
	if out, ok := run("auth", "whoami"); ok {
		t.Errorf("The earlier session still works: %s", out)
	}
}
