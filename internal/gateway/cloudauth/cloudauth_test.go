package cloudauth

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/netx"
	"andon/internal/sim"
)

// TestMain replaces the environment, so that the clouds' libraries find only dummy credentials and loopback servers.
func TestMain(m *testing.M) {
	os.Clearenv()
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AKIDBASE", "AWS_SECRET_ACCESS_KEY": sim.AWSSecret, "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "GOOGLE_APPLICATION_CREDENTIALS": os.DevNull,
		"AZURE_TOKEN_CREDENTIALS": "EnvironmentCredential",
	} {
		os.Setenv(name, value)
	}
	m.Run()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func serve(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// provider is a simulated cloud with the credentials for it.
type provider struct {
	*sim.Sim
	url         string
	credentials upstream.Credentials
}

func startProvider(t *testing.T, auth settings.Auth, clockAhead time.Duration) *provider {
	s := must(sim.New(sim.Config{Now: func() time.Time { return time.Now().Add(clockAhead) }}))
	set := Open([]settings.Upstream{{Name: "cloud", Auth: auth}}, nil, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { set.Close(nil) })
	return &provider{s, serve(t, s.Handler().ServeHTTP), set["cloud"]}
}

func (p *provider) converse(t *testing.T, model, query string) (status int, err error) {
	req := &upstream.Outbound{Host: must(upstream.New(netx.Network{}, p.url)), Method: "POST", Path: []byte("/model/" + model + "/converse"), Query: query,
		Body: []byte(`{"messages":[{"role":"user","content":[{"text":"hello"}]}]}`), Credentials: p.credentials}
	defer req.Host.CloseIdle()
	req.AddHeader("Content-Type", "application/json")
	req.AddHeader("X-Amzn-Bedrock-Trace", "ENABLED")
	status, _, err = upstream.Fetch(t.Context(), upstream.HTTP{}, req, 1<<20)
	return status, err
}

// authorization sends a request, and returns the header that has arrived.
func (p *provider) authorization(t *testing.T) string {
	t.Helper()
	if status, err := p.converse(t, "m", ""); status != 200 {
		t.Fatalf("status %d, error %v", status, err)
	}
	return strings.Join(p.Requests()[0].Header["Authorization"], "|")
}

var awsAuth = settings.Auth{Type: "aws", Region: "eu-central-1"}

func TestAWS_SignsThePathAsItIsSent(t *testing.T) {
	t.Parallel()
	p := startProvider(t, awsAuth, 0)
	if got := p.authorization(t); !strings.Contains(got, "/eu-central-1/bedrock/aws4_request, SignedHeaders=content-type;host;x-amz-date;x-amzn-bedrock-trace,") {
		t.Error(got)
	}
	for _, model := range []string{"a.b-v1:0", "a.b-v1%3A0", "a.b-v1%3a0", "arn:aws:bedrock:r:1:inference-profile/a.b", "arn%3Aaws%3Abedrock%3Ar%3A1%3Ainference-profile%2Fa.b"} {
		if status, err := p.converse(t, model, "b=2&a=x%20y"); status != 200 {
			t.Errorf("%s: status %d, error %v", model, status, err)
		}
	}
}

func TestAWS_CorrectsClockSkew(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{time.Hour, -time.Hour} {
		p := startProvider(t, awsAuth, ahead)
		var together sync.WaitGroup
		for range 8 {
			together.Go(func() {
				if status, err := p.converse(t, "m", ""); status != 200 {
					t.Errorf("%v ahead: status %d, error %v", ahead, status, err)
				}
			})
		}
		together.Wait()
		before := len(p.Requests())
		if p.converse(t, "m", ""); before <= 8 || len(p.Requests()) != before+1 {
			t.Errorf("%v ahead: 8 requests took %d attempts, and the next one %d", ahead, before, len(p.Requests())-before)
		}
	}
}

func TestAWS_RetriesOnlyOnceAndOnlyForSkew(t *testing.T) {
	t.Parallel()
	for drift, want := range map[time.Duration]int{0: 1, time.Hour: 2} {
		p, attempts := startProvider(t, awsAuth, 0), make(chan bool, 10)
		p.url = serve(t, func(w http.ResponseWriter, _ *http.Request) {
			attempts <- true
			w.Header().Set("Date", time.Now().Add(time.Duration(len(attempts))*drift).UTC().Format(http.TimeFormat))
			w.WriteHeader(http.StatusForbidden)
		})
		if status, err := p.converse(t, "m", ""); status != 403 || len(attempts) != want {
			t.Errorf("drift %v: status %d and error %v after %d attempts, want %d", drift, status, err, len(attempts), want)
		}
	}
}

func TestAWS_AssumesARole(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/andon"
	t.Setenv("AWS_ENDPOINT_URL_STS", serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("RoleArn") != role || !strings.Contains(r.Header.Get("Authorization"), "AKIDBASE/") {
			t.Errorf("STS got %v", r.Form)
		}
		fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>AKIDROLE</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>`+
			`<SessionToken>session</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`,
			sim.AWSSecret, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	p := startProvider(t, settings.Auth{Type: "aws", Region: "us-east-1", Role: role, Service: "bedrock-mantle"}, 0)
	if got := p.authorization(t); !strings.Contains(got, "AKIDROLE/") || !strings.Contains(got, "/us-east-1/bedrock-mantle/") {
		t.Error(got)
	}
	if p.Requests()[0].Header.Get("X-Amz-Security-Token") != "session" || p.credentials.(*cache).state.Load().credential.expires.IsZero() {
		t.Error("the session's token or expiry is missing")
	}
}

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "credentials.json")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestGoogle_ServiceAccount(t *testing.T) {
	tokens := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if claims, _ := base64.RawURLEncoding.DecodeString(strings.Split(r.FormValue("assertion"), ".")[1]); !strings.Contains(string(claims), "/auth/cloud-platform") {
			t.Errorf("the claims lack the scope: %s", claims)
		}
		fmt.Fprint(w, `{"access_token":"from-google","expires_in":3600}`)
	})
	key := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(must(rsa.GenerateKey(rand.Reader, 1024)))})
	file := writeFile(t, fmt.Sprintf(`{"type":"service_account","client_email":"andon@acme.example","private_key":%q,"token_uri":%q}`, key, tokens))
	for _, configured := range []string{file, ""} {
		if configured == "" {
			t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
		}
		if got := startProvider(t, settings.Auth{Type: "google", CredentialsFile: configured}, 0).authorization(t); got != "Bearer from-google" {
			t.Errorf("credentials_file %q: %s", configured, got)
		}
	}
}

func TestGoogle_QuotaProject(t *testing.T) {
	tokens := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token":"from-google","expires_in":3600}`)
	})
	for name, tc := range map[string]struct{ inFile, inEnvironment, configured, want string }{
		"none":                     {},
		"the credentials":          {inFile: "acme-billing", want: "acme-billing"},
		"the environment":          {inFile: "acme-billing", inEnvironment: "acme-dev", want: "acme-dev"},
		"the operator's own value": {inFile: "acme-billing", inEnvironment: "acme-dev", configured: "acme-prod", want: "acme-prod"},
		"a line break":             {inFile: "acme\r\nX-Other: 1", want: "an error"},
	} {
		t.Setenv("GOOGLE_CLOUD_QUOTA_PROJECT", tc.inEnvironment)
		const format = `{"type":"authorized_user","client_id":"a","client_secret":"b","refresh_token":"c","token_uri":%q,"quota_project_id":%q}`
		auth := settings.Auth{Type: settings.AuthGoogle, CredentialsFile: writeFile(t, fmt.Sprintf(format, tokens, tc.inFile))}
		set := Open([]settings.Upstream{{Name: "google", Auth: auth}}, nil, slog.New(slog.DiscardHandler))
		req := new(upstream.Outbound)
		if tc.configured != "" {
			req.AddHeader("x-goog-user-project", tc.configured)
		}
		var got []string
		if set["google"].Await(t.Context()) != nil || !set["google"].Authorize(req) {
			got = append(got, "an error")
		}
		set.Close(nil)
		for _, field := range req.Header {
			if strings.EqualFold(field.Name, "X-Goog-User-Project") {
				got = append(got, field.Value)
			}
		}
		if strings.Join(got, ",") != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

// The server has the protocol of App Service's managed identities, whose address comes from the environment.
func TestAzure_ManagedIdentity(t *testing.T) {
	t.Setenv("IDENTITY_ENDPOINT", serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"access_token":%q,"expires_on":"%d","token_type":"Bearer"}`, r.FormValue("resource"), time.Now().Add(time.Hour).Unix())
	}))
	t.Setenv("IDENTITY_HEADER", "dummy")
	t.Setenv("AZURE_TOKEN_CREDENTIALS", "ManagedIdentityCredential")
	for _, scope := range []string{"", "https://ai.acme.example/.default"} {
		want := "Bearer " + strings.TrimSuffix(cmp.Or(scope, "https://cognitiveservices.azure.com"), "/.default")
		if got := startProvider(t, settings.Auth{Type: "azure", Scope: scope}, 0).authorization(t); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMissingCredentials_NothingIsSent(t *testing.T) {
	t.Parallel()
	for want, auth := range map[string]settings.Auth{
		"auth.region": {Type: "aws"}, "Azure": {Type: "azure"}, "Google": {Type: "google"},
		"is not a JSON file": {Type: "google", CredentialsFile: writeFile(t, "private text")},
	} {
		p := startProvider(t, auth, 0)
		_, err := p.converse(t, "m", "")
		if _, ok := errors.AsType[*upstream.CredentialsError](err); !ok || !strings.Contains(err.Error(), want) || len(p.Requests()) > 0 {
			t.Errorf("%+v: error %v, %d requests", auth, err, len(p.Requests()))
		}
	}
}

func TestOpen_KeepsUnchangedCredentials(t *testing.T) {
	t.Parallel()
	log, at := slog.New(slog.DiscardHandler), func(name, region string) settings.Upstream {
		return settings.Upstream{Name: name, BaseURL: "https://bedrock-runtime." + region + ".example", Auth: settings.Auth{Type: "aws"}}
	}
	before := Open([]settings.Upstream{at("kept", "us-east-1"), at("moved", "us-east-1"), {Name: "keyed", Key: "k"}}, nil, log)
	next := Open([]settings.Upstream{at("kept", "us-east-1"), at("moved", "eu-west-1")}, before, log)
	defer next.Close(nil)
	if len(before) != 2 || next["kept"] != before["kept"] || next["moved"] == before["moved"] {
		t.Fatalf("before %v, next %v", before, next)
	}
	before.Close(next)
	for moved := before["moved"].(*cache); moved.state.Load().err == nil; {
		time.Sleep(time.Millisecond)
	}
	if err := next["kept"].Await(t.Context()); err != nil || next["kept"].(*cache).state.Load().err != nil {
		t.Errorf("the kept credentials were stopped too: %v", err)
	}
}
