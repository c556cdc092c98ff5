package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"sync"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// These are the routes that callers use.
const (
	chatRoute       = "/v1/chat/completions"
	responsesRoute  = "/v1/responses"
	embeddingsRoute = "/v1/embeddings"
	messagesRoute   = "/v1/messages" // It also stands for the clouds' routes for Claude.
)

// organizations own the API keys.
var organizations = []string{"acme", "globex", "initech"}

// These are the words of every response that is not empty.
const (
	firstWord = "Hello"
	greeting  = `text="` + firstWord + ` there"`
)

// usesFlex is the quirk of a bulk job.
const usesFlex = "uses the flex tier"

// callersPerRoute is the number of ordinary applications on each route that is in use.
const callersPerRoute = 3

// caller is an application that sends the same kind of request again and again.
type caller struct {
	org        string
	key        int // It tells the ordinary API keys of an organization apart.
	model      string
	route      string
	seller     *seller // On messagesRoute, the caller uses this seller's API.
	isStreamed bool
	options    string // These are further members of the body, each after a comma.
	directive  string // It goes into the prompt, for the simulator.
	quirk      string // It says why the caller's requests are not served even by a healthy model. Most callers have none.
	sharesKey  bool   // Despite its quirk, it uses an ordinary API key.

	startsAt time.Duration
	interval time.Duration // This is the average time between two requests.
	patience time.Duration // The caller then gives up.
	seed     uint64        // It chooses the exact times.
}

// nameKey names the caller's API key. A caller with a quirk usually has its own.
func (c *caller) nameKey() string {
	if c.sharesKey {
		return fmt.Sprint(c.org, " ", c.key, " ")
	}
	return fmt.Sprint(c.org, " ", c.key, " ", c.quirk)
}

// chooseTraffic adds the callers. A route in use usually gets about 36 requests a minute.
func (s *scenario) chooseTraffic(d dice) {
	keys := pickOne(d, 1, 2, callersPerRoute, callersPerRoute, callersPerRoute)
	orgs := 1 + d.IntN(keys)
	s.features = append(s.features, fmt.Sprint("traffic: API keys: ", keys), fmt.Sprint("traffic: organizations: ", orgs))
	for _, m := range s.world {
		for _, route := range chooseRoutes(d, m) {
			for i := range callersPerRoute {
				c := chooseCaller(d, m, route, organizations[i%keys%orgs])
				c.key = i % keys
				s.callers = append(s.callers, c)
			}
		}
	}
	ordinary := s.callers
	hasFlexTier := s.world.findDeployment(mainModel).seller == nil
	if hasFlexTier && (s.needsFlex || d.rollPercent(20)) {
		s.features = append(s.features, "traffic: bulk jobs in the flex tier")
		model := slicesx.FindPointer(ordinary, func(c *caller) bool { return c.model == mainModel })
		directive := greeting
		if !s.needsFlex {
			directive += pickOne(d, " error=429 share=0.9", " error=503", " first=80s")
		}
		for _, org := range organizations[:2] {
			s.callers = append(s.callers, makeBulkJob(*model, org, directive))
		}
	}
	if d.rollPercent(50) {
		s.features = append(s.features, "traffic: quick cancellations")
		model := pickOne(d, ordinary...)
		for _, org := range organizations[:2] {
			s.callers = append(s.callers, makeImpatient(d, model, org))
		}
	}
	if d.rollPercent(50) {
		s.features = append(s.features, "traffic: one caller's mistakes")
		s.callers = append(s.callers, makeMistaken(d, pickOne(d, ordinary...)))
	}
	if s.hasBlockedUser {
		s.callers = append(s.callers, s.makeBlockedUser(d))
	}
	for i := range s.callers {
		s.callers[i].seed = d.Uint64()
	}
	if s.world.findDeployment(mainModel).onFailing && (s.needsBusy || d.rollPercent(60)) {
		s.makeBusy(mainModel)
	}
}

// makeBusy gives a model so many requests that each gateway sees enough failures to skip it by itself.
func (s *scenario) makeBusy(model string) {
	s.features = append(s.features, "traffic: a busy model with on_failing")
	for i, c := range s.callers {
		if c.model == model && c.quirk == "" {
			s.callers[i].interval = 1200 * time.Millisecond
		}
	}
}

// chooseRoutes returns the routes on which a deployment has callers.
func chooseRoutes(d dice, m *deployment) []string {
	switch {
	case m.isIdle:
		return nil
	case m.seller != nil:
		return []string{messagesRoute}
	case m.kind == embeddingKind:
		return []string{embeddingsRoute}
	case m.kind == responsesKind:
		return []string{responsesRoute}
	case d.rollPercent(20):
		return []string{chatRoute, responsesRoute}
	}
	return []string{chatRoute}
}

// chooseCaller returns a caller whose requests its own model accepts.
func chooseCaller(d dice, m *deployment, route, org string) caller {
	c := caller{org: org, model: m.name, route: route, seller: m.seller, directive: greeting + " first=300ms", interval: 5 * time.Second}
	c.patience = pickOne(d, longestWait, 10*time.Minute)
	if m.kind != thinkingKind && d.rollPercent(50) {
		c.patience = d.rollDuration(11*time.Second, 40*time.Second)
	}
	if route == embeddingsRoute {
		c.options = `,"dimensions":4`
		return c
	}
	c.isStreamed = d.rollPercent(50)
	if route == messagesRoute {
		return c
	}
	if m.getsTemperature || m.kind != strictKind && d.rollPercent(40) {
		c.options = `,"temperature":0.2`
	}
	if d.rollPercent(60) {
		c.options += fmt.Sprintf(`,%q:2000`, chooseLimitName(d, m, route))
	}
	return c
}

// chooseLimitName returns a name for the token limit that a deployment accepts.
func chooseLimitName(d dice, m *deployment, route string) string {
	switch {
	case route == responsesRoute:
		return "max_output_tokens"
	case m.kind == oldLimitKind:
		return "max_tokens"
	case m.kind == newLimitKind:
		return "max_completion_tokens"
	}
	return pickOne(d, "max_tokens", "max_completion_tokens")
}

// makeImpatient returns a caller like c that cancels before the first token, as an editor's completions do.
func makeImpatient(d dice, c caller, org string) caller {
	c.org = org
	c.quirk = "cancels after a moment"
	c.directive = greeting + " first=3s"
	c.patience = d.rollDuration(100*time.Millisecond, 2*time.Second)
	c.interval = 3 * time.Second
	return c
}

// makeBulkJob returns a caller like c that sends many requests in the flex tier, and waits for long.
func makeBulkJob(c caller, org, directive string) caller {
	c.org = org
	c.quirk = usesFlex
	c.options += `,"service_tier":"flex"`
	c.directive = directive
	c.patience = 10 * time.Minute
	c.interval = 1500 * time.Millisecond
	return c
}

// makeMistaken returns a caller like c whose requests all fail, and usually outnumber the others on their route.
func makeMistaken(d dice, c caller) caller {
	c.startsAt = d.rollDuration(90*time.Second, 6*time.Minute)
	c.interval = 1200 * time.Millisecond
	switch d.IntN(4) {
	case 0:
		c.quirk = "misspells the model"
		c.model += "-typo"
	case 1:
		c.quirk = "sends a prompt that gets 400"
		c.directive = "error=400"
	case 2:
		c.quirk = "sends a prompt that gets 500"
		c.directive = "error=500"
	default:
		c.quirk = "uses the wrong route"
		c.isStreamed = false
		c.options = ""
		if c.route == embeddingsRoute {
			c.route = chatRoute
		} else {
			c.route = embeddingsRoute
		}
	}
	return c
}

// These find a request's number in its prompt, and the model in a request or a response.
var (
	numberPattern = regexp.MustCompile(`This is request (\d+)`)
	modelPattern  = regexp.MustCompile(`"model":\s*"([^"]+)"`)
)

// findMatch returns what the group of a pattern matches in a body, or "".
func findMatch(pattern *regexp.Regexp, body []byte) string {
	match := pattern.FindSubmatch(body)
	if match == nil {
		return ""
	}
	return string(match[1])
}

// formatRequest returns a request's path and body. Its number identifies it in the providers' journals.
func (c *caller) formatRequest(number int) (path, body string) {
	prompt := fmt.Sprintf("This is request %d.\nsim: %s", number, c.directive)
	if c.route == messagesRoute {
		return c.seller.formatRequest(c, prompt)
	}
	options := c.options
	if c.isStreamed {
		options += `,"stream":true`
	}
	if c.route == chatRoute {
		return c.route, fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":%q}]%s}`, c.model, prompt, options)
	}
	return c.route, fmt.Sprintf(`{"model":%q,"input":%q%s}`, c.model, prompt, options)
}

// isComplete reports whether a body has a whole response with content, because status 200 does not show that.
func (c *caller) isComplete(body []byte) bool {
	hasContent := bytes.Contains(body, []byte(firstWord))
	switch c.route {
	case chatRoute:
		return hasContent && bytes.Contains(body, []byte(`"finish_reason":"stop"`))
	case messagesRoute:
		return c.seller.isComplete(c, body)
	case responsesRoute:
		return hasContent && bytes.Contains(body, []byte(`"status":"completed"`))
	}
	return bytes.Contains(body, []byte(`"embedding":`))
}

// runCaller sends a caller's requests until the scenario is over, and returns when all of them have ended.
func (p *play) runCaller(ctx context.Context, c *caller, apiKey string) {
	var open sync.WaitGroup
	defer open.Wait()
	d := newDice(c.seed)
	time.Sleep(c.startsAt)
	for timex.Sleep(ctx, d.rollDuration(c.interval/2, c.interval*3/2)) == nil && p.readClock() < scenarioLength {
		open.Go(func() { p.sendRequest(ctx, c, apiKey) })
	}
}

// sendRequest sends one request without retries, and records what its caller gets.
func (p *play) sendRequest(ctx context.Context, c *caller, apiKey string) {
	q := &request{caller: c, sentAt: p.readClock()}
	number := p.addRequest(q)
	defer func() { q.endedAt = p.readClock() }()
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	path, sent := c.formatRequest(number)
	response, err := p.in.SendRequest(ctx, apiKey, path, sent)
	if err != nil {
		return
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	q.status = response.StatusCode
	q.isAnswered = err == nil && q.status == http.StatusOK && c.isComplete(body)
	q.version = findMatch(modelPattern, body)
}
