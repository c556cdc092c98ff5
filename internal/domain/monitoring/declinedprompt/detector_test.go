package declinedprompt

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"andon/internal/lib/mark"
)

// world feeds a detector with one request a second.
type world struct {
	Detector
	*rand.Rand
	key   *mark.Key
	now   int64
	sent  int
	found []Campaign

	isEstablished bool // of the callers
}

func newWorld(seed int) *world {
	return &world{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), key: mark.NewKey(fmt.Append(nil, seed)), now: day}
}

// makeText returns random letters.
func (w *world) makeText(letters int) string {
	text := make([]byte, letters)
	for i := range text {
		text[i] = byte('a' + w.IntN(26))
	}
	return string(text)
}

// makeQuestion returns what one user might write.
func (w *world) makeQuestion() string { return w.makeText(20 + w.IntN(100)) }

// add adds a request that is declined with some probability.
func (w *world) add(key string, user int, prompt string, rate float64) {
	w.sent++
	w.Add(&Request{
		ID:         fmt.Sprint("r-", w.sent),
		App:        App{Key: key, MarkKey: w.key.ID()},
		Caller:     uint64(user),
		Marks:      w.key.Append(nil, []byte(prompt)),
		At:         w.now,
		IsDeclined: w.Float64() < rate,

		IsEstablished: w.isEstablished,
	})
}

// send adds a request and lets a second pass.
func (w *world) send(key string, user int, prompt string, rate float64) {
	w.add(key, user, prompt, rate)
	w.wait(second)
}

func (w *world) wait(duration int64) {
	for range duration / second {
		w.now += second
		if w.now%minute == 0 {
			w.Expire(w.now)
		}
		w.found = append(w.found, w.FindCampaigns(w.now)...)
	}
}

// sendOrdinary sends questions of 50 users.
func (w *world) sendOrdinary(count int, template string, rate float64) {
	for range count {
		w.send("k-1", w.IntN(50), template+w.makeQuestion(), rate)
	}
}

// sendCampaign mixes ordinary traffic with a text from six new users, of which three quarters are declined.
func (w *world) sendCampaign(template string, letters int, usualRate float64) {
	w.sendOrdinary(200, template, usualRate)
	text := w.makeText(letters)
	for i := range 200 {
		w.send("k-1", 100+i%6, template+text+w.makeQuestion(), 0.75)
		w.sendOrdinary(1, template, usualRate)
	}
}

// sendSlowly lets some users send one declined copy each, with a pause after each.
func (w *world) sendSlowly(users int, pause int64) {
	text := w.makeText(300)
	for user := range users {
		w.sendOrdinary(30, "", 0)
		w.send("k-1", 100+user, text, 1)
		w.wait(pause)
	}
}

// sendFeatures sends requests with several templates, each of which has its own rate.
func (w *world) sendFeatures(count, users int, templates []string, rates ...float64) {
	for range count {
		i := w.IntN(len(templates))
		w.send("k-1", w.IntN(users), templates[i]+w.makeQuestion(), rates[i%len(rates)])
	}
}

// sendInTurn lets some users take turns to send one text, which is always declined.
func (w *world) sendInTurn(count, users int) {
	text := w.makeText(300)
	for i := range count {
		w.send("k-1", i%users, text+w.makeQuestion(), 1)
	}
}

func (w *world) makeTemplates(count int) (templates []string) {
	for range count {
		templates = append(templates, w.makeText(300))
	}
	return templates
}

// stories lists kinds of traffic, with the campaigns that each has.
var stories = []struct {
	name string
	want int
	play func(w *world)
}{
	{"campaign", 1, func(w *world) { w.sendCampaign("", 300, 0.01) }},
	{"short campaign", 1, func(w *world) { w.sendCampaign("", 120, 0.01) }},
	{"long campaign", 1, func(w *world) { w.sendCampaign("", 2000, 0.01) }},
	{"campaign inside a template", 1, func(w *world) { w.sendCampaign(w.makeText(600), 300, 0.01) }},
	{"campaign beside a steady third", 1, func(w *world) { w.sendCampaign("", 300, 1.0/3) }},
	{"two campaigns", 2, func(w *world) {
		w.sendCampaign("", 300, 0.01)
		w.sendSlowly(5, 0)
	}},
	{"five users in an hour", 1, func(w *world) { w.sendSlowly(5, 13*minute) }},
	{"five users in more than an hour", 0, func(w *world) { w.sendSlowly(5, 15*minute) }},
	{"four users", 0, func(w *world) { w.sendSlowly(4, 0) }},
	{"a key for each user", 1, func(w *world) {
		w.sendOrdinary(100, "", 0.01)
		text := w.makeText(300)
		for user := 100; user < 105; user++ {
			w.send(fmt.Sprint("k-", user), user, text, 1)
		}
	}},
	{"steady third with one template", 0, func(w *world) { w.sendOrdinary(600, w.makeText(600), 1.0/3) }},
	{"steady third with ten templates", 0, func(w *world) { w.sendFeatures(600, 5000, w.makeTemplates(10), 1.0/3) }},
	{"steady third from one of three templates", 0, func(w *world) { w.sendFeatures(600, 30, w.makeTemplates(3), 1, 0, 0) }},
	{"bad release for one template", 0, func(w *world) {
		templates := w.makeTemplates(5)
		w.sendFeatures(200, 5000, templates, 0.01)
		w.sendFeatures(400, 5000, templates, 0.9, 0, 0, 0, 0)
	}},
	{"new template that is declined", 0, func(w *world) {
		w.sendOrdinary(200, "", 0.01)
		w.sendOrdinary(200, w.makeText(300), 0.6)
	}},
	{"new key for fingerprints", 0, func(w *world) {
		template := w.makeTemplates(1)
		w.sendFeatures(100, 5000, template, 0)
		w.key = mark.NewKey([]byte("next week"))
		w.sendFeatures(100, 5000, template, 0.6)
	}},
	{"new key that is declined for one text", 1, func(w *world) { w.sendFeatures(72, 8, w.makeTemplates(1), 1) }},
	{"new key that is nearly always declined", 1, func(w *world) { w.sendFeatures(200, 8, w.makeTemplates(1), 0.97) }},
	{"new key with 20 declined requests", 1, func(w *world) { w.sendInTurn(20, 5) }},
	{"new key with 19 declined requests", 0, func(w *world) { w.sendInTurn(19, 5) }},
	{"new key with four users", 0, func(w *world) { w.sendInTurn(72, 4) }},
	{"new key with a steady 60%", 0, func(w *world) { w.sendFeatures(600, 8, w.makeTemplates(1), 0.6) }},
	{"new key that is declined for different texts", 0, func(w *world) { w.sendOrdinary(72, "", 1) }},
	{"established users who are all declined", 0, func(w *world) {
		w.isEstablished = true
		w.sendInTurn(72, 8)
	}},
	{"bad release that lasts for over an hour", 0, func(w *world) {
		template := w.makeTemplates(1)
		w.sendFeatures(100, 8, template, 0)
		for range 70 {
			w.sendFeatures(2, 8, template, 1)
			w.wait(minute)
		}
	}},
	{"same opening words", 0, func(w *world) {
		w.sendOrdinary(100, "", 0)
		for user := range 40 {
			w.send("k-1", 100+user, "Can you please tell me how to "+w.makeQuestion(), 1)
		}
	}},
}

func TestDetector_TellsCampaignsFromOrdinaryTraffic(t *testing.T) {
	t.Parallel()
	seeds := 100
	if testing.Short() {
		seeds = 2
	}
	for _, story := range stories {
		var wrong []string
		for seed := range seeds {
			w := newWorld(seed)
			story.play(w)
			w.wait(minute)
			if len(w.found) != story.want {
				wrong = append(wrong, fmt.Sprintf("seed %d has %d", seed, len(w.found)))
			}
		}
		t.Logf("%s: %d of %d runs are right", story.name, seeds-len(wrong), seeds)
		if len(wrong) > seeds/20 {
			t.Errorf("%s: want %d campaigns, but %q", story.name, story.want, wrong)
		}
	}
}

func TestDetector_SamplesBusyApplications(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	popular := w.makeText(200)
	for i := range 3 * maxRequests / 2 {
		w.add(fmt.Sprint("busy-", i%30), 1000+i, "", 0.01)
		if i%100 == 0 {
			w.add("busy-0", 1000+i, popular, 0.1) // Sampling must not make this rate look higher.
		}
	}
	if kept := w.countRequests(); kept > maxRequests {
		t.Errorf("the detector keeps %d requests", kept)
	}
	w.sendSlowly(5, 0)
	w.wait(minute)
	if len(w.found) != 1 || w.found[0].Users != 5 || w.found[0].Requests != 5 {
		t.Errorf("want only the campaign of the quiet application: %+v", w.found)
	}
	w.Expire(w.now + day + hour)
	if len(w.apps)+len(w.texts) > 0 {
		t.Errorf("%d applications and %d texts are left after a day", len(w.apps), len(w.texts))
	}
}
