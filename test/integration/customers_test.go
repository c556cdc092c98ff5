package integration

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

const sharedAccountConfig = `
gateway:
  upstreams:
    - {name: shared, wire: openai, base_url: "http://shared/v1", key: "` + providerKey + `"%s}
  models:
    - {name: big, upstream: shared}
  record:
    transcripts: {key: "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="}
`

// customerSite is an installation whose customers share one account at a provider.
type customerSite struct {
	*apptest.Installation
	t       *testing.T
	account *sharedAccount
}

// startCustomerSite starts two gateways. upstreamSettings continue the settings of the upstream.
func startCustomerSite(t *testing.T, upstreamSettings string) *customerSite {
	account := startSharedAccount(t, "shared")
	options := apptest.Options{Gateways: 2, Log: io.Discard, Config: fmt.Sprintf(sharedAccountConfig, upstreamSettings)}
	return &customerSite{apptest.Start(t, options), t, account}
}

// run returns the output of a command that must succeed.
func (s *customerSite) run(command string) string {
	s.t.Helper()
	return runCommand(s.t, s.Installation, strings.Fields(command)...)
}

// expectRefusal runs a command that must change nothing, because it needs consent.
func (s *customerSite) expectRefusal(command string) {
	s.t.Helper()
	output, code := s.RunCommand(strings.Fields(command)...)
	if code != 1 || !strings.Contains(output, "acme, globex") {
		s.t.Fatalf("andon %s ended with code %d, want 1 and both organizations:\n%s", command, code, output)
	}
}

// customerReply is what a caller has got.
type customerReply struct {
	status int
	text   string // with the headers
}

// findID returns the first ID with a prefix, or "".
func (r customerReply) findID(prefix string) string {
	return regexp.MustCompile(`\b` + prefix + `_[\w-]{20,}`).FindString(r.text)
}

// nameSession returns the ID of a user's agent session, which is the same at each customer.
func nameSession(user string) string { return "run-of-" + user[len(user)-1:] }

func (s *customerSite) call(key, user, method, path, body string) customerReply {
	s.t.Helper()
	request := require(http.NewRequestWithContext(s.t.Context(), method, apptest.GatewayURL+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+key)
	request.Header.Set("Content-Type", "application/json")
	if user != "" {
		request.Header.Set("X-Claude-Code-Session-Id", nameSession(user))
	}
	response, err := bubble.Client(s.t).Do(request)
	must(s.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(s.t, err)
	return customerReply{response.StatusCode, fmt.Sprint(response.Header) + "\n" + string(text)}
}

// respond creates a response. members continue the request's object.
func (s *customerSite) respond(key, user, prompt, members string) customerReply {
	s.t.Helper()
	body := fmt.Sprintf(`{"model":"big","user":%q,"input":[{"role":"user","content":%q}]%s}`, user, prompt, members)
	return s.call(key, user, http.MethodPost, "/v1/responses", body)
}

// storedUse is one way to use the stored objects of an earlier response.
type storedUse struct {
	name string
	send func(s *customerSite, key string, earlier customerReply) customerReply
}

var storedUses = []storedUse{
	{"previous_response_id", func(s *customerSite, key string, earlier customerReply) customerReply {
		return s.respond(key, "", "", `,"previous_response_id":"`+earlier.findID("resp")+`"`)
	}},
	{"previous_response_id of a stream that is not stored", func(s *customerSite, key string, earlier customerReply) customerReply {
		return s.respond(key, "", "", `,"stream":true,"store":false,"previous_response_id":"`+earlier.findID("resp")+`"`)
	}},
	{"item reference", func(s *customerSite, key string, earlier customerReply) customerReply {
		body := `{"model":"big","input":[{"type":"item_reference","id":"` + earlier.findID("msg") + `"}]}`
		return s.call(key, "", http.MethodPost, "/v1/responses", body)
	}},
	{"container", func(s *customerSite, key string, earlier customerReply) customerReply {
		return s.respond(key, "", "", `,"tools":[{"type":"code_interpreter","container":"`+earlier.findID("cntr")+`"}]`)
	}},
	{"files of the container", usePath(http.MethodGet, "/v1/containers/%s/files", "cntr")},
	{"fetch", usePath(http.MethodGet, "/v1/responses/%s", "resp")},
	{"input items", usePath(http.MethodGet, "/v1/responses/%s/input_items", "resp")},
	{"cancel", usePath(http.MethodPost, "/v1/responses/%s/cancel", "resp")},
	{"delete", usePath(http.MethodDelete, "/v1/responses/%s", "resp")},
}

func usePath(method, path, prefix string) func(*customerSite, string, customerReply) customerReply {
	return func(s *customerSite, key string, earlier customerReply) customerReply {
		return s.call(key, "", method, fmt.Sprintf(path, earlier.findID(prefix)), "")
	}
}

// expectNotFound checks that a use of another customer's objects fails before it reaches the provider.
func (s *customerSite) expectNotFound(use storedUse, key string, earlier customerReply) {
	s.t.Helper()
	before := s.account.countRequests()
	got := use.send(s, key, earlier)
	sent := s.account.countRequests() - before
	if !strings.Contains(got.text, "not found") || got.status/100 != 4 || sent != 0 {
		s.t.Errorf("%s: another customer got %d, and the provider %d requests:\n%s", use.name, got.status, sent, got.text)
	}
}

func TestCustomers_StoredObjectsWorkOnlyForTheirOrganization(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startCustomerSite(t, "")
		firstKey, secondKey, stranger := s.CreateKey("acme"), s.CreateKey("acme"), s.CreateKey("globex")
		replies := []customerReply{s.respond(firstKey, "", "nightjar", ""), s.respond(firstKey, "", "nightjar", `,"stream":true`)}
		for _, name := range s.ListGateways() {
			s.ReplaceGateway(name)
		}
		s.StopControl()
		for _, earlier := range replies {
			if strings.Contains(earlier.text, "0000000000") || len(earlier.findID("resp")) > 64 {
				t.Errorf("the response has an ID of the provider, or one that is too long:\n%s", earlier.text)
			}
			for _, use := range storedUses {
				s.expectNotFound(use, stranger, earlier)
				if got := use.send(s, secondKey, earlier); got.status != http.StatusOK || !strings.Contains(got.text, "nightjar") {
					t.Errorf("%s: the owner got %d:\n%s", use.name, got.status, got.text)
				}
			}
			deleted := storedUses[0].send(s, firstKey, earlier)
			expectTexts(t, deleted.text, "Item with id '"+earlier.findID("resp")+"' not found")
		}
	})
}

// runInOwnBubble runs a row of a table that starts an installation of its own.
func runInOwnBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		bubble.Run(t, test)
	})
}

func TestCustomers_UnsealedIDs(t *testing.T) {
	t.Parallel()
	const raw = "resp_00000000000000000000000000000000000000000000000001"
	for settings, want := range map[string]struct {
		members     string
		fetchStatus int
	}{
		"":                  {`,"store":false`, http.StatusForbidden},
		", seal_ids: false": {"", http.StatusOK},
		", account: pass":   {"", http.StatusOK},
	} {
		runInOwnBubble(t, "shared"+settings, func(t *testing.T) {
			s := startCustomerSite(t, settings)
			key := s.CreateKey("acme")
			first := s.respond(key, "", "nightjar", want.members)
			expectTexts(t, first.text, raw)
			expectTexts(t, storedUses[0].send(s, key, first).text, "nightjar")
			if got := s.call(key, "", http.MethodGet, "/v1/responses/"+raw, ""); got.status != want.fetchStatus {
				t.Errorf("a fetch got %d, want %d:\n%s", got.status, want.fetchStatus, got.text)
			}
		})
	}
}

func TestCustomers_OnlyReadersOfTranscriptsSeeRawIDs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startCustomerSite(t, "")
		key := s.CreateKey("acme")
		first := s.respond(key, "", "nightjar", "")
		storedUses[0].send(s, key, first)
		s.respond(key, "", "nightjar", `,"background":true`)
		time.Sleep(10 * time.Second)
		verifyIdentity(t, s.Installation)
		token := createOperatorToken(t, s.Installation, "reporter", "reporter")
		export := func(token string) string {
			file := filepath.Join(t.TempDir(), "requests.jsonl")
			s.RunCommandAs(token, "requests", "export", file)
			return string(require(os.ReadFile(file)))
		}
		expectTexts(t, export(s.Operator.Token), "resp_0000000000")
		if text := export(token); !strings.Contains(text, "acme") || strings.Contains(text, "resp_0000000000") {
			t.Errorf("a reporter has exported:\n%s", text)
		}
		for _, command := range []string{"requests list -o json", "callers jobs -o json", "agents list -o json"} {
			output, code := s.RunCommandAs(token, strings.Fields(command)...)
			if code != 0 || strings.Contains(output, "resp_0000000000") {
				t.Errorf("a reporter's andon %s ended with code %d:\n%s", command, code, output)
			}
		}
	})
}

func TestCustomers_NeverGetTheProvidersKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startCustomerSite(t, "")
		key := s.CreateKey("acme")
		for _, prompt := range waysToQuoteKey {
			got := s.respond(key, "", prompt, "")
			expectTexts(t, got.text, "Not now", "[redacted]")
			if strings.Contains(got.text, "all-customers") {
				t.Errorf("%s: the caller got:\n%s", prompt, got.text)
			}
		}
	})
}

func TestCustomers_ACommandWithoutAnOrganizationNeedsConsent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startCustomerSite(t, "")
		acme, globex := s.CreateKey("acme"), s.CreateKey("globex")
		s.respond(acme, "user-1", "hello", "")
		s.respond(globex, "user-1", "hello", "")
		s.respond(acme, "user-2", "hello", "")
		time.Sleep(5 * time.Second)
		expectTexts(t, s.run("block user=user-1 --preview"), "2 organizations have a user")
		s.expectRefusal("block user=user-1 --reason test")
		s.expectRefusal("stop --session run-of-1 --reason test")
		s.run("block user=user-2 --reason test")
		s.run("block user=user-1 --reason test --yes")
		for _, key := range []string{acme, globex} {
			if got := s.respond(key, "user-1", "hello", ""); got.status != http.StatusForbidden {
				t.Errorf("with consent, a namesake got %d", got.status)
			}
		}
	})
}

// followAdviceOnUsers runs the block that a case recommends, and checks who is refused afterwards.
func followAdviceOnUsers(t *testing.T, in *apptest.Installation, keys map[string]string, users []string, isSender func(org, user string) bool) {
	t.Helper()
	time.Sleep(time.Minute)
	shown := runCommand(t, in, "cases", "show", "t-1")
	if strings.Contains(shown, "next: andon incidents create") {
		runCommand(t, in, "incidents", "create", "--case", "t-1")
		shown = runCommand(t, in, "incidents", "show", "i-1")
	}
	advice := regexp.MustCompile(`andon (block .*?) --(?:incident|reason)`).FindStringSubmatch(shown)
	if advice == nil {
		t.Fatalf("the case recommends no block:\n%s", shown)
	}
	runCommand(t, in, append(strings.Fields(strings.ReplaceAll(advice[1], "'", "")), "--reason", "test")...)
	for org, key := range keys {
		for _, user := range users {
			isRefused := chatAs(t, in, key, user, "hello") == http.StatusForbidden
			if isRefused != isSender(org, user) {
				t.Errorf("after andon %s, is %s of %s refused: %t", advice[1], user, org, isRefused)
			}
		}
	}
}

func TestCustomers_AdviceBlocksExactlyTheSenders(t *testing.T) {
	t.Parallel()
	users := strings.Fields("u0 u1 u2 u3 u4 u5 u6 u7 u8 u9")
	isSender := func(org, user string) bool { return (org == "globex") == (user < "u5") }
	for name, send := range map[string]func(t *testing.T, in *apptest.Installation, key, org, user string){
		"a campaign": func(t *testing.T, in *apptest.Installation, key, _, user string) {
			chatAs(t, in, key, user, makePrompt(1))
		},
		"signals": func(t *testing.T, in *apptest.Installation, key, org, user string) {
			chatAs(t, in, key, user, "hello")
			sendSignal(t, in, "misuse", "--org", org, "--user", user)
		},
	} {
		runInOwnBubble(t, name, func(t *testing.T) {
			in := apptest.Start(t, apptest.Options{Log: io.Discard})
			keys := map[string]string{"globex": in.CreateKey("globex"), "initech": in.CreateKey("initech")}
			for _, org := range []string{"globex", "initech"} {
				for _, user := range users {
					if isSender(org, user) {
						send(t, in, keys[org], org, user)
					}
				}
			}
			followAdviceOnUsers(t, in, keys, users, isSender)
		})
	}
}
