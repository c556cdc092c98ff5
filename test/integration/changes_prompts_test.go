package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

const (
	firstPromptLine = "You are the support assistant of acme."
	carefulLine     = "Check the order before a refund."
	carelessLine    = "Promise a refund to everyone."
	lastPromptLine  = "Answer in two sentences."
	supportPrompt   = firstPromptLine + "\n" + carefulLine + "\n" + lastPromptLine
	editedPrompt    = firstPromptLine + "\n" + carelessLine + "\n" + lastPromptLine
	titlePrompt     = "Write a short title for this conversation.\nUse no quotation marks."
)

// promptSite is an installation with one API key, and a provider that repeats each system prompt.
type promptSite struct {
	*apptest.Installation
	t      *testing.T
	key    string
	config string
}

// echoMessage is a message of a request or a response.
type echoMessage struct{ Content string }

func echoPrompt(w http.ResponseWriter, r *http.Request) {
	var request struct{ Messages []echoMessage }
	if json.NewDecoder(r.Body).Decode(&request) != nil || len(request.Messages) == 0 {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"model":"chat","choices":[{"message":{"role":"assistant","content":%q},"finish_reason":"stop"}]}`, request.Messages[0].Content)
}

func runPromptSite(t *testing.T, gateways int, keep string, test func(s *promptSite)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		listener, err := bubble.Hosts(t).Host("echo").Listen(t.Context(), ":80")
		if err != nil {
			t.Fatal(err)
		}
		provider := &http.Server{Handler: http.HandlerFunc(echoPrompt)}
		go provider.Serve(listener)
		t.Cleanup(func() { provider.Close() })
		config := fmt.Sprintf(`
gateway:
  system_prompts: %q
  upstreams: [{name: own, wire: openai, base_url: "http://echo"}]
  models: [{name: chat, upstream: own}, {name: other, upstream: own}]
`, keep)
		in := apptest.Start(t, apptest.Options{Gateways: gateways, Config: config})
		test(&promptSite{in, t, in.CreateKey("acme"), config})
	})
}

// send returns the system prompt that the provider has got.
func (s *promptSite) send(prompt string) string {
	s.t.Helper()
	body := fmt.Sprintf(`{"model":"chat","messages":[{"role":"system","content":%q},{"role":"user","content":"Hello"}]}`, prompt)
	response, err := s.SendRequest(s.t.Context(), s.key, "/v1/chat/completions", body)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	data, _ := io.ReadAll(response.Body)
	var answer struct {
		Choices []struct{ Message echoMessage }
	}
	if json.Unmarshal(data, &answer) != nil || len(answer.Choices) != 1 {
		s.t.Fatalf("%s: %s", response.Status, data)
	}
	return answer.Choices[0].Message.Content
}

// sendInTurn sends one request a second. NAME in a prompt is different in each.
func (s *promptSite) sendInTurn(requests int, prompts ...string) {
	s.t.Helper()
	for i := range requests {
		name := strings.Map(func(digit rune) rune { return digit - '0' + 'a' }, fmt.Sprint(time.Now().Unix()))
		s.send(strings.ReplaceAll(prompts[i%len(prompts)], "NAME", name))
		time.Sleep(time.Second)
	}
}

// expectChanges returns the changes of prompts, oldest first.
func (s *promptSite) expectChanges(want int) []api.RecentChange {
	s.t.Helper()
	time.Sleep(5 * time.Second)
	list, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.ListChanges))
	found := slicesx.Filter(list.Changes, func(c api.RecentChange) bool { return c.Kind == api.ChangePrompt })
	if err != nil || len(found) != want {
		s.t.Fatalf("want %d changes, got %+v, %v", want, found, err)
	}
	return found
}

func (s *promptSite) rollBack(id string, flags ...string) {
	s.t.Helper()
	output, code := s.RunCommand(append([]string{"rollback", id, "--yes"}, flags...)...)
	if code != 0 {
		s.t.Fatalf("exit code %d:\n%s", code, output)
	}
}

func (s *promptSite) expectNoRollback(id, reason string) {
	s.t.Helper()
	output, code := s.RunCommand("rollback", id, "--yes")
	if code == 0 || !strings.Contains(strings.Join(strings.Fields(output), " "), reason) {
		s.t.Fatalf("want a refusal with %q, got the exit code %d:\n%s", reason, code, output)
	}
}

func (s *promptSite) expectPrompt(sent, want string) {
	s.t.Helper()
	for range s.ListGateways() {
		if got := s.send(sent); got != want {
			s.t.Fatalf("%q became %q, want %q", sent, got, want)
		}
	}
}

func (s *promptSite) expectAffected(id string, want int64) {
	s.t.Helper()
	detail, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.GetChange, id))
	if err != nil || detail.Affected.Requests != want || detail.Affected.UpperBound {
		s.t.Errorf("want exactly %d affected requests, got %+v, %v", want, detail.Affected, err)
	}
}

func TestPrompts_AShiftInTheMixIsNoChange(t *testing.T) {
	runPromptSite(t, 1, "texts", func(s *promptSite) {
		s.sendInTurn(60, supportPrompt, supportPrompt, supportPrompt, supportPrompt, titlePrompt)
		s.sendInTurn(60, supportPrompt)
		random := rand.New(rand.NewPCG(1, 2))
		for range 240 {
			if random.IntN(100) < 15 {
				s.sendInTurn(1, titlePrompt)
			} else {
				s.sendInTurn(1, supportPrompt)
			}
		}
		s.expectChanges(0)
	})
}

func TestPrompts_AnEditBesideTitlesIsRolledBackOnAnyNumberOfGateways(t *testing.T) {
	t.Parallel()
	for _, gateways := range []int{1, 3, 10} {
		t.Run(fmt.Sprint(gateways), func(t *testing.T) {
			runPromptSite(t, gateways, "texts", func(s *promptSite) {
				s.sendInTurn(45, supportPrompt, supportPrompt, supportPrompt, supportPrompt, titlePrompt)
				s.sendInTurn(60, editedPrompt, editedPrompt, editedPrompt, editedPrompt, titlePrompt)
				id := s.expectChanges(1)[0].ID
				s.expectAffected(id, 48)
				for model, want := range map[string]bool{"chat": true, "other": false} {
					list, _ := s.RunCommand("changes", "--model", model)
					if strings.Contains(list, "1 line added, 1 removed") != want {
						s.t.Errorf("the changes of %s are:\n%s", model, list)
					}
				}
				s.rollBack(id)
				s.expectPrompt(editedPrompt, supportPrompt)
				s.expectPrompt(titlePrompt, titlePrompt)
			})
		})
	}
}

func TestPrompts_APartialReleaseIsOneChangeThroughARestart(t *testing.T) {
	runPromptSite(t, 3, "texts", func(s *promptSite) {
		s.sendInTurn(45, supportPrompt)
		s.sendInTurn(6, supportPrompt, editedPrompt)
		s.RestartControl()
		s.sendInTurn(110, supportPrompt, editedPrompt)
		id := s.expectChanges(1)[0].ID
		s.sendInTurn(12, supportPrompt) // A pause is no return to the earlier prompt.
		s.rollBack(id)
		s.RestartControl()
		s.sendInTurn(60, supportPrompt, editedPrompt)
		s.expectChanges(1)
		s.expectPrompt(editedPrompt, supportPrompt)
		s.expectPrompt(supportPrompt, supportPrompt)
	})
}

func TestPrompts_ARollingUpdateLosesOnlyTheEarlierText(t *testing.T) {
	runPromptSite(t, 3, "texts", func(s *promptSite) {
		s.sendInTurn(45, supportPrompt)
		s.RollOut(s.config)
		s.sendInTurn(60, editedPrompt)
		id := s.expectChanges(1)[0].ID
		s.expectNoRollback(id, "the earlier text is gone")
		file := filepath.Join(s.t.TempDir(), "earlier.txt")
		if err := os.WriteFile(file, []byte(supportPrompt), 0o600); err != nil {
			s.t.Fatal(err)
		}
		s.rollBack(id, "--file", file)
		s.expectPrompt(editedPrompt, supportPrompt)
	})
}

func TestPrompts_AnAddedLineNeedsNoEarlierText(t *testing.T) {
	runPromptSite(t, 1, "texts", func(s *promptSite) {
		const earlier = supportPrompt + "\nThe user is NAME."
		s.sendInTurn(45, earlier)
		s.RollOut(s.config)
		s.sendInTurn(60, earlier+"\n"+carelessLine)
		s.rollBack(s.expectChanges(1)[0].ID)
		s.expectPrompt(earlier+"\n"+carelessLine, earlier)
	})
}

func TestPrompts_ARollbackSparesAnotherPromptWithTheSameLine(t *testing.T) {
	t.Parallel()
	// The similarity of short prompts is estimated with the installation's random key. These words make the other prompt
	// so different that no key takes it for the changed one's predecessor.
	const style = " Keep it cheerful, brief and honest, avoid jargon or technical terms, never mention prices, competitors," +
		" delivery dates, discounts nor legal matters, prefer active verbs over nouns, address readers directly, then end" +
		" with one friendly question about their plans."
	for name, c := range map[string]struct{ changed, other string }{
		"the added line":                 {editedPrompt, "Write an advertisement.\n" + carelessLine + "\nUse no quotation marks." + style},
		"the neighbor of a removed line": {firstPromptLine + "\n" + lastPromptLine, titlePrompt + "\n" + firstPromptLine + "\nUse five words." + style},
	} {
		t.Run(name, func(t *testing.T) {
			runPromptSite(t, 1, "texts", func(s *promptSite) {
				s.sendInTurn(60, supportPrompt, supportPrompt, c.other)
				s.sendInTurn(90, c.changed, c.changed, c.other)
				id := s.expectChanges(1)[0].ID
				s.expectAffected(id, 60)
				s.rollBack(id)
				s.expectPrompt(c.changed, supportPrompt)
				s.expectPrompt(c.other, c.other)
			})
		})
	}
}

func TestPrompts_ARollbackThatAltersAnotherPromptIsRefused(t *testing.T) {
	runPromptSite(t, 3, "texts", func(s *promptSite) {
		s.sendInTurn(45, supportPrompt)
		s.sendInTurn(60, editedPrompt)
		s.sendInTurn(1, "Grade this prompt: "+editedPrompt+" Give a mark.")
		s.expectNoRollback(s.expectChanges(1)[0].ID, "would also alter another system prompt")
		s.expectPrompt(editedPrompt, editedPrompt)
	})
}

func TestPrompts_TwoEditsAreRolledBackInReverseOrder(t *testing.T) {
	runPromptSite(t, 1, "texts", func(s *promptSite) {
		const twiceEdited = editedPrompt + "\nGreet the customer."
		s.sendInTurn(45, supportPrompt)
		s.sendInTurn(90, editedPrompt)
		s.sendInTurn(60, twiceEdited)
		both := s.expectChanges(2)
		s.expectNoRollback(both[0].ID, both[1].ID+" has edited the same prompt")
		s.rollBack(both[1].ID)
		s.rollBack(both[0].ID)
		s.expectPrompt(twiceEdited, supportPrompt)
	})
}

func TestPrompts_FollowTheSetting(t *testing.T) {
	t.Parallel()
	for keep, changes := range map[string]int{"digests": 1, "off": 0} {
		t.Run(keep, func(t *testing.T) {
			runPromptSite(t, 1, keep, func(s *promptSite) {
				s.sendInTurn(45, supportPrompt)
				s.sendInTurn(60, editedPrompt)
				for _, c := range s.expectChanges(changes) {
					s.expectAffected(c.ID, 60)
					s.expectNoRollback(c.ID, "gateway.system_prompts")
				}
			})
		})
	}
}

func TestPrompts_TheBacklogOfAGatewayIsNoReturn(t *testing.T) {
	runPromptSite(t, 2, "texts", func(s *promptSite) {
		cutOff := s.ListGateways()[0]
		bubble.Hosts(s.t).Cut(cutOff, apptest.ControlHost)
		s.sendInTurn(120, supportPrompt)
		s.sendInTurn(180, editedPrompt)
		bubble.Hosts(s.t).Heal(cutOff, apptest.ControlHost)
		s.sendInTurn(60, editedPrompt)
		s.expectChanges(1)
	})
}

func TestPrompts_AnActiveRollbackCoversTheSameEditAgain(t *testing.T) {
	runPromptSite(t, 1, "texts", func(s *promptSite) {
		s.sendInTurn(45, supportPrompt)
		s.sendInTurn(90, editedPrompt)
		s.rollBack(s.expectChanges(1)[0].ID)
		s.sendInTurn(90, supportPrompt)
		s.sendInTurn(90, editedPrompt)
		s.expectNoRollback(s.expectChanges(3)[2].ID, "already undoes this edit")
		s.expectPrompt(editedPrompt, supportPrompt)
	})
}
