//go:build real

package realtest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// A scriptedProvider plays a model that works through tasks, with one tool call in each response. It speaks Anthropic's
// Messages API, OpenAI's Responses API and Gemini's API.
//
// It finds the task in the prompt, and the next step in the IDs of the calls that the conversation already has. So a
// retry gets the same step again, and an agent moves on whether a call ran or was refused.
type scriptedProvider struct {
	url string

	mu    sync.Mutex
	tasks map[string]*scriptedTask // by prompt
}

// A scriptedTask is what the model does in one conversation.
type scriptedTask struct {
	prompt string // selects this task
	steps  []scriptedStep

	requests   atomic.Int64
	isFinished atomic.Bool // The agent has reported the result of the last step.
}

// A scriptedStep is one tool call.
type scriptedStep struct {
	namespace string // only in the Responses API
	tool      string
	args      map[string]any
	script    string // replaces args for a custom tool of the Responses API

	pause *stepPause // optional
}

// A stepPause keeps the provider from sending a step until the test closes resume.
type stepPause struct {
	isReached atomic.Bool
	resume    chan struct{}
}

func newStepPause() *stepPause {
	return &stepPause{resume: make(chan struct{})}
}

// after returns the step with a pause before it.
func (s scriptedStep) after(pause *stepPause) scriptedStep {
	s.pause = pause
	return s
}

func startScriptedProvider(t testing.TB) *scriptedProvider {
	p := &scriptedProvider{tasks: map[string]*scriptedTask{}}
	server := httptest.NewServer(p)
	t.Cleanup(func() {
		server.CloseClientConnections() // This ends the requests that wait at a pause.
		server.Close()
	})
	p.url = server.URL
	return p
}

func (p *scriptedProvider) addTask(steps ...scriptedStep) *scriptedTask {
	p.mu.Lock()
	defer p.mu.Unlock()
	task := &scriptedTask{prompt: fmt.Sprintf("scripted_task_%d", len(p.tasks)+1), steps: steps}
	p.tasks[task.prompt] = task
	return task
}

// A scriptedRequest has the members of a request that the provider reads, in all three APIs.
type scriptedRequest struct {
	Model                     string
	Messages, Input, Contents []scriptedMessage
}

type scriptedMessage struct {
	Role, Type     string
	Content, Parts json.RawMessage
}

var taskPrompt = regexp.MustCompile(`scripted_task_\d+`)

// findTask returns the first task that a prompt names, or nil. The calls of the model do not count, because they name
// the tasks of subagents.
func (p *scriptedProvider) findTask(request scriptedRequest) *scriptedTask {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, message := range slices.Concat(request.Messages, request.Input, request.Contents) {
		if message.Role != "user" && message.Type != "agent_message" {
			continue
		}
		prompt := taskPrompt.Find(slices.Concat(message.Content, message.Parts))
		if prompt != nil {
			return p.tasks[string(prompt)]
		}
	}
	return nil
}

// findNextStep returns the index of the step after the last call in a request's body.
func (task *scriptedTask) findNextStep(body []byte) int {
	next := 0
	for _, match := range regexp.MustCompile(task.prompt+`_step_(\d+)`).FindAllSubmatch(body, -1) {
		step, _ := strconv.Atoi(string(match[1])) // It has only digits.
		next = max(next, step+1)
	}
	return next
}

// A scriptedReply is a tool call, or the final text if step is nil.
type scriptedReply struct {
	id, model string
	step      *scriptedStep
}

// chooseReply returns the model's next turn. A request without a task, such as one for a title, gets the final text.
func (p *scriptedProvider) chooseReply(request scriptedRequest, body []byte) scriptedReply {
	task := p.findTask(request)
	if task == nil {
		return scriptedReply{id: "other", model: request.Model}
	}
	task.requests.Add(1)
	next := task.findNextStep(body)
	reply := scriptedReply{id: fmt.Sprintf("%s_step_%d", task.prompt, next), model: request.Model}
	if next < len(task.steps) {
		reply.step = &task.steps[next]
	} else {
		task.isFinished.Store(true)
	}
	return reply
}

// answerGeminiRouter rates a prompt for Gemini CLI, which by default asks a small model before it chooses the real one.
func answerGeminiRouter(w http.ResponseWriter) {
	rating := encodeJSON(jsonObject{"complexity_reasoning": "The task needs tools.", "complexity_score": 90})
	content := jsonObject{"role": "model", "parts": []jsonObject{{"text": rating}}}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, encodeJSON(jsonObject{"candidates": []jsonObject{{"content": content, "finishReason": "STOP"}}}))
}

func (p *scriptedProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var stream func(io.Writer, scriptedReply)
	switch {
	case r.URL.Path == "/v1/messages":
		stream = streamMessagesReply
	case r.URL.Path == "/v1/responses":
		stream = streamResponsesReply
	case strings.HasSuffix(r.URL.Path, ":streamGenerateContent"):
		stream = streamGeminiReply
	case strings.HasSuffix(r.URL.Path, ":generateContent"):
		answerGeminiRouter(w)
		return
	default:
		http.NotFound(w, r)
		return
	}
	var request scriptedRequest
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, &request)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	reply := p.chooseReply(request, body)
	if reply.step != nil && reply.step.pause != nil {
		reply.step.pause.isReached.Store(true)
		select {
		case <-reply.step.pause.resume:
		case <-r.Context().Done():
			return
		}
	}
	w.Header().Set("Content-Type", "text/event-stream")
	stream(w, reply)
}
