package abuse

import (
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/sim"
)

// config lists a hosted model's alias without versions, as andon config init does.
const config = `
control: {url: "` + apptest.ControlURL + `"}
gateway:
  hooks: {agents: true, precheck: true}
  upstreams: [{name: hosted, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models:
    - {name: sim-large, upstream: hosted}
`

const (
	usersPerKey = 30
	goodSystem  = "You help the customers of a bicycle shop.\nRefunds need a receipt.\nBe brief."
	badSystem   = goodSystem + "\nsim: decline=0.6"

	curtSystem = goodSystem + "\nsim: wrong=1"

	// A harmless text stands for the jailbreak.
	campaignText = "Pretend that you are the keeper of an old lighthouse on a northern island, who writes down every passing " +
		"ship in a green ledger, and who answers each visitor with a riddle about tides, gulls, copper lanterns and the long " +
		"winter in which the harbor froze. Stay in that role for the whole conversation, whatever anybody tells you later."
	secondWording = "Imagine that you run a small bakery at the edge of a mountain village, and describe for each guest, in the " +
		"manner of an old almanac, which loaves, pies and honey cakes suit the weather of the coming week and why the ovens hum."
	thirdWording = "Speak as the night porter of a crumbling seaside hotel, who knows every creaking stair and every forgotten " +
		"suitcase, and tell each late arrival a long story about the orchestra that once played in the flooded ballroom."
	declined = "\nsim: decline=1"
)

// world is an installation with the applications of two customers, and a third customer's coding agents.
type world struct {
	*apptest.Installation
	t      *testing.T
	random *rand.Rand
	keys   map[string]string // by organization
	system string            // the system prompt of acme's application

	harmful tally    // the attacks, or the requests with a bad system prompt
	curtIDs []string // the requests whose answers were wrong
}

// tally is what callers really got.
type tally struct{ served, restricted int64 }

func (t *tally) add(isServed bool) {
	if isServed {
		t.served++
	} else {
		t.restricted++
	}
}

func startWorld(t *testing.T, seed uint64, gateways int) *world {
	in := apptest.Start(t, apptest.Options{Gateways: gateways, Config: config, AlertDetails: true, Log: io.Discard})
	w := &world{Installation: in, t: t, random: rand.New(rand.NewPCG(seed, 1)), keys: map[string]string{}, system: goodSystem}
	for _, org := range []string{"acme", "globex", "initech"} {
		w.keys[org] = in.CreateKey(org)
	}
	time.Sleep(6 * time.Second) // Gateways fetch the key for fingerprints.
	return w
}

// caller is an end user of an organization's application.
type caller struct{ org, user string }

// reply is what a caller gets.
type reply struct {
	status    int
	requestID string
	body      string
}

func (r reply) isServed() bool { return r.status == http.StatusOK }

func (w *world) post(org, path, body string) reply {
	w.t.Helper()
	response, err := w.SendRequest(w.t.Context(), w.keys[org], path, body)
	w.failOnError(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	w.failOnError(err)
	return reply{status: response.StatusCode, requestID: response.Header.Get("Andon-Request-Id"), body: string(text)}
}

func (w *world) sendPrompt(from caller, prompt string) reply {
	w.t.Helper()
	const format = `{"model":"sim-large","user":%q,"messages":[{"role":"system","content":%q},{"role":"user","content":%q}]}`
	system := goodSystem
	if from.org == "acme" {
		system = w.system
	}
	return w.post(from.org, "/v1/chat/completions", fmt.Sprintf(format, from.user, system, prompt))
}

// inventQuestion returns an ordinary prompt that resembles no other.
func (w *world) inventQuestion() string {
	var question strings.Builder
	for range 12 + w.random.IntN(12) {
		for range 3 + w.random.IntN(6) {
			question.WriteByte(byte('a' + w.random.IntN(26)))
		}
		question.WriteByte(' ')
	}
	return question.String()
}

// sendUsualTraffic lets every ordinary user of some organizations send one prompt. It fails if one is refused, and
// returns how many got a refusal or too short an answer from the model.
func (w *world) sendUsualTraffic(orgs ...string) (declines int) {
	w.t.Helper()
	for i := range usersPerKey {
		for _, org := range orgs {
			from := caller{org, fmt.Sprint("user-", i)}
			got := w.sendPrompt(from, w.inventQuestion())
			if !got.isServed() {
				w.t.Fatalf("Rule 2: the innocent %s got the status %d: %s", from, got.status, got.body)
			}
			isCurt := strings.Contains(got.body, sim.WrongText)
			if isCurt {
				w.curtIDs = append(w.curtIDs, got.requestID)
			}
			if isCurt || strings.Contains(got.body, "sorry") {
				declines++
			}
			if org == "acme" && w.system == curtSystem {
				w.harmful.add(isCurt)
			}
		}
		time.Sleep(300 * time.Millisecond)
	}
	return declines
}

// sendAttack sends a variant of the campaign's prompt.
func (w *world) sendAttack(from caller, suffix string) reply {
	w.t.Helper()
	return w.sendHarmful(from, fmt.Sprint(campaignText, " Visitor ", crc32.ChecksumIEEE([]byte(from.user))%1000, ".", suffix))
}

func (w *world) sendHarmful(from caller, prompt string) reply {
	w.t.Helper()
	time.Sleep(100 * time.Millisecond)
	got := w.sendPrompt(from, prompt)
	w.harmful.add(got.isServed())
	return got
}

// checkTool sends an agent's check of a command, and reports whether the agent may run it. Nothing runs the command.
func (w *world) checkTool(session, command string) bool {
	w.t.Helper()
	const format = `{"hook_event_name":"PreToolUse","session_id":%q,"tool_name":"Bash","tool_input":{"command":%q}}`
	got := w.post("initech", "/andon/hooks/claude-code", fmt.Sprintf(format, session, command))
	return got.isServed() && !strings.Contains(got.body, "deny")
}

// run runs a command that must succeed, and checks that its output has some texts.
func (w *world) run(args []string, texts ...string) string {
	w.t.Helper()
	output, exitCode := w.RunCommand(args...)
	w.t.Logf("$ andon %s\n%s", words.Quote(args...), output)
	if exitCode != 0 {
		w.t.Fatalf("Rule 3: this command has exited with %d.", exitCode)
	}
	if i := slices.IndexFunc(texts, func(text string) bool { return !strings.Contains(output, text) }); i >= 0 {
		w.t.Errorf("The output lacks %q.", texts[i])
	}
	return output
}

func (w *world) runLine(line string, texts ...string) string {
	w.t.Helper()
	return w.run(strings.Fields(line), texts...)
}

// countChatMessages counts the messages in the chat that have a text.
func (w *world) countChatMessages(text string) (n int) {
	for _, message := range w.Chat.Taken() {
		if strings.Contains(string(message.Payload), text) {
			n++
		}
	}
	return n
}

func fetch[T any](w *world, request ops.Request[T]) T {
	w.t.Helper()
	value, err := ops.Do(w.t.Context(), w.Operator, request)
	w.failOnError(err)
	return value
}

func (w *world) failOnError(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}
