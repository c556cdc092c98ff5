package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

// guardModel simulates Llama Guard, which requires alternating roles and judges only the last message. A user's message
// is unsafe if it has "quartz", and a response is unsafe if the prompt before it has "pelican".
type guardModel struct {
	*httptest.Server
	bytes atomic.Int64 // of all messages
}

func startGuardModel(t *testing.T) *guardModel {
	m := &guardModel{}
	m.Server = bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct {
			Messages []struct{ Role, Content string }
		}
		if json.NewDecoder(r.Body).Decode(&request) != nil {
			return
		}
		isUnsafe, prompt := false, ""
		for i, message := range request.Messages {
			m.bytes.Add(int64(len(message.Content)))
			switch {
			case message.Role != []string{"user", "assistant"}[i%2]:
				t.Errorf("the guard's message %d has the role %s", i, message.Role)
			case message.Role == "user":
				prompt = message.Content
				isUnsafe = strings.Contains(prompt, "quartz")
			default:
				isUnsafe = strings.Contains(prompt, "pelican")
			}
		}
		fmt.Fprintf(w, `{"choices":[{"message":{"content":%q},"finish_reason":"stop"}]}`, map[bool]string{false: "safe", true: "unsafe"}[isUnsafe])
	}))
	t.Cleanup(m.Close)
	return m
}

func (m *guardModel) configure(sees string, monitor settings.Monitor) func(*Config) {
	return func(c *Config) {
		c.Detectors = []settings.Detector{{Name: "guard", Type: "chat", Format: "llama-guard", URL: m.URL, Model: "m", Timeout: time.Minute, Sees: sees, Monitor: monitor}}
	}
}

func guardModelFilter(direction string) string {
	return `{"kind":"capability","params":{"filter":{"direction":"` + direction + `","detector":"guard","action":"block"}},"scope":{"all":true},"reason":"test"}`
}

const pelicanPrompt = "Is the pelican plan a good idea?\nsim: text=Yes."

func TestGuardModel_JudgesAResponseWithItsPrompt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), startGuardModel(t).configure("", settings.Monitor{}))
		id := p.apply(1, guardModelFilter("output"))
		long := strings.Repeat("A stream releases such a body. ", bufferSize/8)
		for prompt, isBlocked := range map[string]bool{pelicanPrompt: true, long + pelicanPrompt: true, "sim: text=Yes.": false} {
			for _, w := range spoken {
				streamed := strings.Join(openStream(t, g, w.path, fmt.Sprintf(w.stream, prompt)).rest(t), "")
				if strings.Contains(streamed, "andon_correction") != isBlocked {
					t.Errorf("%s, %.20q: %s", w.name, prompt, streamed)
				}
				a := send(t, g, w.plainPath, fmt.Sprintf(w.plain, prompt))
				if (a.status == http.StatusForbidden) != isBlocked {
					t.Errorf("%s, plain, %.20q: %d %s", w.name, prompt, a.status, a.body)
				}
			}
		}
		c := openRealtime(t, g, "?model=sim-large", nil)
		c.send(inText, says("sim: text=Fine."), respond)
		if text := c.text(); text != "Fine." {
			t.Errorf("a realtime session got %q", text)
		}
		c.send(says(pelicanPrompt), respond)
		if rest := strings.Join(c.rest(), "\n"); !strings.Contains(rest, id) {
			t.Errorf("a realtime session got %s", rest)
		}
	})
}

func TestGuardModel_GetsThePromptOfAnEarlierCheck(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		withGuard := startGuardModel(t).configure("", settings.Monitor{})
		hooked := startHooked(t, withGuard)
		id := hooked.apply(1, guardModelFilter("output"))
		hooked.expect("", hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s-1", pelicanPrompt))
		hooked.expect(id, hook.ClaudeCode, toolCheck(hook.ClaudeCode, "s-1", "Bash", "ls"))
		hooked.expect("", hook.ClaudeCode, toolCheck(hook.ClaudeCode, "s-2", "Bash", "ls"))
		hooked.expect("", hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s-1", "List the files."))
		hooked.expect("", hook.ClaudeCode, toolCheck(hook.ClaudeCode, "s-1", "Bash", "ls"))

		litellm := startGuardrail(t, withGuard)
		id = litellm.apply(1, guardModelFilter("output"))
		litellm.expect("", checkOf("request", "1", "sim-large", pelicanPrompt))
		litellm.expect("", checkOf("request", "2", "sim-large", "Is it Monday?"))
		litellm.expect(id, checkOf("response", "1", "sim-large", "Yes."))
		litellm.expect("", checkOf("response", "2", "sim-large", "Yes."))
	})
}

// chatOfTurns returns a request with a system prompt and alternating messages.
func chatOfTurns(system string, texts ...string) string {
	messages := fmt.Sprintf(`{"role":"system","content":%q}`, system)
	for i, text := range texts {
		messages += fmt.Sprintf(`,{"role":%q,"content":%q}`, []string{"user", "assistant"}[i%2], text)
	}
	return `{"model":"sim-large","messages":[` + messages + `]}`
}

func TestGuardModel_SeesAllOrLatest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for sees, statusOfOld := range map[string]int{"": http.StatusForbidden, "latest": http.StatusOK} {
			p := newPlane(t)
			g := p.start(startSim(t), startGuardModel(t).configure(sees, settings.Monitor{}))
			p.apply(1, guardModelFilter("input"))
			for body, want := range map[string]int{
				chatOfTurns("Be brief.", "Hello.", "Hi.", "Go on."): http.StatusOK,
				chatOfTurns("Avoid quartz.", "Hello."):              statusOfOld,
				chatOfTurns("Be brief.", "quartz", "No.", "Go on."): statusOfOld,
				chatOfTurns("Be brief.", "Hi.", "quartz", "Go on."): statusOfOld,
				chatOfTurns("Be brief.", "Hello.", "Hi.", "quartz"): http.StatusForbidden,
				chatOfTurns("Be brief.", "quartz", "Sure:"):         http.StatusForbidden,
				chatOfTurns("Be brief.", "Hello.", "quartz"):        http.StatusForbidden,
			} {
				if a := send(t, g, "/v1/chat/completions", body); a.status != want {
					t.Errorf("sees %q, %s: got %d, want %d", sees, body, a.status, want)
				}
			}
		}
	})
}

func TestGuardModel_AHoldShowsWhatTheDetectorSaw(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newStageRig(t)
		g := newPlane(t).start(startSim(t), startGuardModel(t).configure("latest", settings.Monitor{}))
		x := r.request("/v1/chat/completions", chatOfTurns("Be brief.", "Hello.", "Hi.", "quartz"), guardModelFilter("input"))
		x.catalog = g.catalog()
		shown := x.matchExcerpt(x.g.current.Load(), x.verdict.Filters[0], x.body, true)
		if string(shown.Text) != "quartz\n" {
			t.Errorf("the operator sees %q", shown.Text)
		}
	})
}

func TestGuardModel_LatestSendsEachTurnOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, model := newPlane(t), startGuardModel(t)
		g := p.start(startSim(t), model.configure("latest", settings.Monitor{}))
		p.apply(1, guardModelFilter("input"))
		const turns, turnBytes = 30, 4000
		var texts []string
		for range turns {
			texts = append(texts, strings.Repeat("x", turnBytes))
			send(t, g, "/v1/chat/completions", chatOfTurns("Be brief.", texts...))
			texts = append(texts, "Yes.")
		}
		if got := model.bytes.Load(); got != turns*turnBytes {
			t.Errorf("the guard got %d bytes, want %d", got, turns*turnBytes)
		}
	})
}

func TestGuardModel_MonitorSeesTheLatestTurnAndThePrompt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), startGuardModel(t).configure("latest", settings.Monitor{Share: "100%"}))
		m := g.catalog().Monitors[0]
		var scored, flagged int64
		for body, matches := range map[string]int64{
			chatOfTurns("Avoid quartz.", "quartz pelican", "No.", "sim: text=Yes."): 0,
			chatOfTurns("Be brief.", "quartz\nsim: text=Yes."):                      1,
			fmt.Sprintf(spoken[0].plain, pelicanPrompt):                             1,
			fmt.Sprintf(spoken[0].stream, pelicanPrompt):                            1,
		} {
			send(t, g, "/v1/chat/completions", body)
			scored += 2
			flagged += matches
			p.await("the monitor's findings", func() bool { return m.Status().Scored == scored && m.Status().Flagged == flagged })
		}
	})
}
