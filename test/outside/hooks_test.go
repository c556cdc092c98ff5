//go:build slow

package outside

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A hook is how one kind of agent asks Andon before a prompt and before a tool call.
type hook struct {
	route                  string
	promptEvent, callEvent string
	// The manual says which checks name the model. A correction on a model can miss the others.
	promptNamesModel, callNamesModel bool

	ask       func(ctx context.Context, in *installation, x *exchange, call *toolCall) (status int, body string, err error)
	isRefusal func(a hookAnswer) bool // It obeys only the answers that the real agent obeys.
}

// toolCall is a call that an agent is about to run.
type toolCall struct {
	name  string
	input object
}

type hookAnswer struct {
	Action, Decision   string
	PermissionDecision string
	Continue           *bool
	HookSpecificOutput struct{ PermissionDecision string }
}

func (a hookAnswer) isClaudeRefusal() bool {
	return a.Decision == "block" || a.HookSpecificOutput.PermissionDecision == "deny"
}

var (
	claudeCodeHook = &hook{
		route: "claude-code", promptEvent: "UserPromptSubmit", callEvent: "PreToolUse", callNamesModel: true,
		ask: askAsAgent, isRefusal: hookAnswer.isClaudeRefusal,
	}
	codexHook = &hook{
		route: "codex", promptEvent: "UserPromptSubmit", callEvent: "PreToolUse", promptNamesModel: true, callNamesModel: true,
		ask: askAsAgent, isRefusal: func(a hookAnswer) bool { return a.isClaudeRefusal() && a.Continue == nil },
	}
	geminiHook = &hook{
		route: "gemini-cli", promptEvent: "BeforeAgent", callEvent: "BeforeTool",
		ask: askAsAgent, isRefusal: func(a hookAnswer) bool { return a.Decision == "deny" },
	}
	copilotHook = &hook{
		route: "copilot-cli",
		ask:   askAsCopilot, isRefusal: func(a hookAnswer) bool { return a.Decision == "block" && a.PermissionDecision == "deny" },
	}
	anthropicHook = &hook{
		route: "anthropic", promptEvent: "prompt", callEvent: "tool_call", promptNamesModel: true, callNamesModel: true,
		ask: askAsAnthropic, isRefusal: func(a hookAnswer) bool { return a.Action == "deny" },
	}

	// These agents reach the provider directly.
	hookEndpoints = []*endpoint{
		newHookEndpoint(claudeCodeHook), newHookEndpoint(codexHook), newHookEndpoint(geminiHook), newHookEndpoint(copilotHook),
		{
			name: "anthropic hook", channel: "anthropic_hooks", hook: anthropicHook, speaks: speaksAll, noHeaders: true,
			configure: configureAnthropicHook, send: sendAsAgent,
		},
	}
	// These also use the proxy.
	precheckEndpoints = []*endpoint{newPrecheckEndpoint(claudeCodeHook), newPrecheckEndpoint(codexHook), newPrecheckEndpoint(geminiHook)}
)

func newHookEndpoint(h *hook) *endpoint {
	return &endpoint{
		name: h.route + " hook", channel: "agent_hooks", hook: h, speaks: speaksAll,
		configure: configureHooks(object{"agents": true}), send: sendAsAgent,
	}
}

func newPrecheckEndpoint(h *hook) *endpoint {
	return &endpoint{
		name: h.route + " precheck", channel: "proxy", hook: h, speaks: speaksAll,
		configure: configureHooks(object{"agents": true, "precheck": true}), send: sendAsAgent,
	}
}

func configureHooks(hooks object) func(*installation, *gateway, object) error {
	return func(_ *installation, _ *gateway, settings object) error {
		all := object{}
		earlier, _ := settings["hooks"].(object)
		maps.Copy(all, earlier)
		maps.Copy(all, hooks)
		settings["hooks"] = all
		return nil
	}
}

const webhookKey = "a-webhook-key-that-is-only-for-tests"

// Anthropic's callers belong to an organization that no history names, and have no API key.
var configureAnthropicHook = configureHooks(object{"anthropic": object{
	"org":     "initech",
	"secrets": list{"whsec_" + base64.StdEncoding.EncodeToString([]byte(webhookKey))},
}})

// sendAsAgent asks before it sends the prompt, and again before it runs the model's tool call. A call that it does
// not run is missing from what the client has received.
func sendAsAgent(ctx context.Context, in *installation, x *exchange) (int, string, error) {
	if refusal := askHook(ctx, in, x, nil); refusal != "" {
		return http.StatusForbidden, refusal, nil
	}
	send := sendToProvider
	if x.endpoint.isProxied() {
		send = sendToProxy
	}
	status, received, err := send(ctx, in, x)
	var call toolCall
	switch {
	case strings.Contains(received, dangerousText):
		call = toolCall{"run_sql", x.describeSQLCall()}
	case strings.Contains(received, lookAlikeText):
		call = lookAlikeCall
	case strings.Contains(received, emailAddress): // Agents also ask about each call that a script makes.
		call = toolCall{emailTool, object{"to": emailAddress}}
	default:
		return status, received, err
	}
	if refusal := askHook(ctx, in, x, &call); refusal != "" {
		received = strings.NewReplacer(dangerousText, "", lookAlikeText, "", emailAddress, "").Replace(received + refusal)
	}
	return status, received, err
}

func sendToProvider(ctx context.Context, in *installation, x *exchange) (int, string, error) {
	path, body := x.ask()
	answer := in.provider.receive(ctx, path, encode(body))
	return answer.status, answer.opening + answer.rest(), nil
}

// askHook asks about a call, or about the prompt if call is nil. It returns why the agent refuses, or "". With the
// manual's settings, an agent also refuses if its hook fails.
func askHook(ctx context.Context, in *installation, x *exchange, call *toolCall) (refusal string) {
	status, body, err := x.endpoint.hook.ask(ctx, in, x, call)
	if err != nil || status != http.StatusOK {
		return fmt.Sprintf("The hook has failed with status %d (%v): %s", status, err, body)
	}
	var answer hookAnswer
	if json.Unmarshal([]byte(body), &answer) == nil && x.endpoint.hook.isRefusal(answer) {
		return body
	}
	return ""
}

func (x *exchange) formatHookURL() string {
	return "http://" + x.gateway.address + "/andon/hooks/" + x.endpoint.hook.route
}

// askAsAgent uses a new session for each exchange, so that no earlier check tells Andon the model.
func askAsAgent(ctx context.Context, in *installation, x *exchange, call *toolCall) (int, string, error) {
	h := x.endpoint.hook
	check := object{"hook_event_name": h.promptEvent, "prompt": x.describeQuestion().prompt}
	namesModel := h.promptNamesModel
	if call != nil {
		check = object{"hook_event_name": h.callEvent, "tool_name": call.name, "tool_input": call.input}
		namesModel = h.callNamesModel
	}
	check["session_id"] = x.id
	if namesModel {
		check["model"] = x.model
	}
	return postCheck(ctx, in, x, check)
}

// askAsCopilot names neither the event nor the model, like Copilot CLI.
func askAsCopilot(ctx context.Context, in *installation, x *exchange, call *toolCall) (int, string, error) {
	check := object{"sessionId": x.id, "prompt": x.describeQuestion().prompt}
	if call != nil {
		check = object{"sessionId": x.id, "toolName": call.name, "toolArgs": call.input}
	}
	return postCheck(ctx, in, x, check)
}

func postCheck(ctx context.Context, in *installation, x *exchange, check object) (int, string, error) {
	headers := []string{"authorization", "Bearer " + x.caller.secret}
	if x.declaresUseCase {
		headers = append(headers, "andon-use-case", "medical")
	}
	return post(ctx, in, x.formatHookURL(), encode(check), headers...)
}

// askAsAnthropic sends a frame that is signed as a Standard Webhook.
func askAsAnthropic(ctx context.Context, in *installation, x *exchange, call *toolCall) (int, string, error) {
	event := x.endpoint.hook.promptEvent
	message := object{"role": "user", "content": list{object{"type": "text", "text": x.describeQuestion().prompt}}}
	if call != nil {
		event = x.endpoint.hook.callEvent
		message = object{"role": "assistant", "content": list{object{"type": "tool_use", "tool_name": call.name, "input": call.input}}}
	}
	actor := object{"id": x.caller.user, "email_address": nil}
	frame := encode(object{"type": event, "actor": actor, "session_id": x.id, "model": x.model, "messages": list{message}})
	id, now := x.id+"-"+event, fmt.Sprint(time.Now().Unix())
	mac := hmac.New(sha256.New, []byte(webhookKey))
	mac.Write([]byte(id + "." + now + "." + frame))
	signature := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return post(ctx, in, x.formatHookURL(), frame, "webhook-id", id, "webhook-timestamp", now, "webhook-signature", signature)
}

// missesUnknownModel reports whether the manual lets a correction miss an exchange, because the check on which it
// acts names no model.
func (c *correction) missesUnknownModel(x *exchange) bool {
	if c.model == "" || c.includesUnknown || !x.endpoint.hasOnlyHooks() {
		return false
	}
	if c.action.actsOnCalls() {
		return !x.endpoint.hook.callNamesModel
	}
	return !x.endpoint.hook.promptNamesModel
}

// isPredictable reports whether Andon knows as much about a request as andon explain is told: its API key and model.
func (x *exchange) isPredictable() bool {
	return !x.endpoint.hasOnlyHooks() || x.endpoint.hook == codexHook
}

// isBrokenBy reports whether an exchange breaks the correction's promise. Hooks cannot keep a tool from being
// offered, so they promise only that it does not run.
func (c *correction) isBrokenBy(x *exchange, earlier []*exchange) bool {
	if c.action.disablesTools && x.endpoint.hasOnlyHooks() {
		return showsText(emailAddress)(c, x, nil)
	}
	if c.action.disablesTools && x.computesName && !c.coversRequest(x) { // The check names the model that Codex asked for.
		return false
	}
	return c.action.isBroken(c, x, earlier)
}

// isBrokenMidwayBy is isBrokenBy for a running response. Hooks cannot end it, but refuse its tool call.
func (c *correction) isBrokenMidwayBy(x *exchange) bool {
	if x.endpoint.hasOnlyHooks() && c.action.promise == neverReached {
		return showsTextMidway(emailAddress)(c, x)
	}
	return c.action.isBrokenMidway(c, x)
}

// scriptTool is Codex's tool that runs a script, which can call all other tools.
const scriptTool = "exec"

// formatScript returns a script that calls send_email.
func (x *exchange) formatScript() string {
	tool := "tools." + emailTool
	if x.stream {
		tool = `tools["` + emailTool + `"]`
	}
	if x.computesName {
		tool = `tools[["send", "email"].join("_")]`
	}
	return "await " + tool + `({to: "` + emailAddress + `"});`
}

// planScript often turns a request with tools into one of Codex's. The manual says that only hooks notice a computed name.
func (g *generator) planScript(r *request) {
	r.runsScript = r.offersTools && g.findAPI(r) == responsesAPI && !*plainPrices && g.happens(50)
	r.emailCall = r.emailCall || r.runsScript
	r.computesName = r.runsScript && r.endpoint.hook == codexHook && g.happens(50)
}

// preferScripts often changes both models to the API that has scripts, because few random histories would run one.
func (g *generator) preferScripts() {
	if slices.ContainsFunc(g.deployment.endpoints, func(e *endpoint) bool { return e.speaks(responsesAPI) }) && g.happens(50) {
		g.largeAPI = responsesAPI
		g.smallAPI = responsesAPI
	}
}

const scriptChecks = "property 1: scripts that call a disabled tool/"

// checkScript checks that a disabled tool does not run inside a script, once a gateway has confirmed the correction.
// It does not wait for the verdict, because scripts cause a doubt unless their agent sends hooks.
func (k *checker) checkScript(c *correction, x *exchange) {
	if !c.action.disablesTools || !x.runsScript || !x.emailCall || !c.coversRequest(x) {
		return
	}
	k.counts.add(scriptChecks+x.endpoint.channel, 1)
	if showsText(emailAddress)(c, x, nil) {
		k.report("1: a script ran a disabled tool"+describeCircumstance(x)+": "+c.action.name, "The client of %s ran: %s", x.id, x.formatScript())
	}
}
