package integration

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// ratedSite has two customers on two gateways.
type ratedSite struct {
	*apptest.Installation
	t            *testing.T
	acme, globex string
}

func runRatedSite(t *testing.T, test func(*ratedSite)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 2, Config: unpricedConfig})
		test(&ratedSite{Installation: in, t: t, acme: in.CreateKey("acme"), globex: in.CreateKey("globex")})
	})
}

func (s *ratedSite) post(key, path, body string) (status int, text string) {
	response := require(s.SendRequest(s.t.Context(), key, path, body))
	defer response.Body.Close()
	return response.StatusCode, string(require(io.ReadAll(response.Body)))
}

// ask returns the ID that an SDK gets. That of the Responses API is sealed.
func (s *ratedSite) ask(key, user string) string {
	_, text := s.post(key, "/v1/responses", fmt.Sprintf(`{"model":"sim-large","user":%q,"input":"hello"}`, user))
	var response struct {
		ID string `json:"id"`
	}
	must(s.t, json.Unmarshal([]byte(text), &response))
	return response.ID
}

func (s *ratedSite) rate(key, id, rating, name string) {
	s.t.Helper()
	if status, text := s.post(key, "/andon/ratings", fmt.Sprintf(`{"request":%q,"rating":%q,"name":%q}`, id, rating, name)); status != http.StatusAccepted {
		s.t.Fatal(status, text)
	}
	time.Sleep(time.Second)
}

func (s *ratedSite) run(line string) string {
	return runCommand(s.t, s.Installation, strings.Fields(line)...)
}

// expectBad checks the count of a mark, and returns the whole report.
func (s *ratedSite) expectBad(mark string, want int64) api.Quality {
	s.t.Helper()
	time.Sleep(35 * time.Second)
	report := require(ops.Do(s.t.Context(), s.Operator, ops.Call(ops.GetQuality)))
	var got int64
	for _, row := range report.Rows {
		got += row.Marks[mark].Count
	}
	if got != want {
		s.t.Errorf("%d responses have the mark %s, want %d: %+v", got, mark, want, report.Rows)
	}
	return report
}

func TestRatings_CountOnlyForTheSendersOwnRequests(t *testing.T) {
	runRatedSite(t, func(s *ratedSite) {
		ids := []string{s.ask(s.acme, "u-1"), s.ask(s.acme, "u-1"), s.ask(s.acme, "u-2")}
		requests := require(ops.Do(s.t.Context(), s.Operator, ops.Call(ops.ListRequests))).Requests
		s.rate(s.globex, ids[0], "bad", "")
		s.rate(s.globex, requests[0].ID, "bad", "")
		s.rate(s.acme, "chatcmpl-unknown", "bad", "")
		if report := s.expectBad("rated_bad", 0); report.Unmatched != 3 {
			s.t.Errorf("%d ratings are unmatched, want 3", report.Unmatched)
		}
		for _, id := range ids {
			s.rate(s.acme, id, "bad", "")
		}
		s.rate(s.acme, ids[1], "good", "")
		s.expectBad("rated_bad", 2)
		expectTexts(t, s.run("requests export "+filepath.Join(s.t.TempDir(), "bad.jsonl")+" --mark rated_bad"), "Exported 2 requests")
		expectTexts(t, s.run("models quality sim-large"), "RATED BAD", "66.7% (2 of 3)")
		if listed := s.run("requests list --mark rated_bad"); strings.Count(listed, "sim-large") != 2 {
			s.t.Errorf("the list is:\n%s", listed)
		}
	})
}

func TestRatings_OperatorsHaveTheirOwn(t *testing.T) {
	runRatedSite(t, func(s *ratedSite) {
		id := s.ask(s.acme, "u-1")
		for i := range 9 {
			s.rate(s.acme, id, "bad", fmt.Sprint("name-", i))
		}
		s.run("requests rate " + id + " bad --name judge")
		s.run("requests rate " + id + " bad --name name-0")
		s.rate(s.acme, id, "good", "name-0")
		s.expectBad("rated_bad:name-7", 1)
		s.expectBad("rated_bad:name-8", 0)
		s.expectBad("rated_bad:name-0", 1)
		s.expectBad("rated_bad:judge", 1)

		request := require(ops.Do(s.t.Context(), s.Operator, ops.Call(ops.ListRequests))).Requests[0].ID
		s.run("signals send Attack --type report.customer --source desk --topic misuse --request " + request)
		s.expectBad("rated_bad:report", 0)
		s.run("signals send Wrong --type report.customer --source chat --request " + request)
		s.expectBad("rated_bad:report", 1)
	})
}

func TestRatings_OutliveGatewaysButNotAnErasure(t *testing.T) {
	runRatedSite(t, func(s *ratedSite) {
		for _, key := range []string{s.acme, s.globex} {
			s.rate(key, s.ask(key, "u-1"), "bad", "")
		}
		time.Sleep(2 * time.Second)
		for _, gateway := range s.ListGateways() {
			s.ReplaceGateway(gateway)
		}
		s.RestartControl()
		s.expectBad("rated_bad", 2)
		verifyIdentity(s.t, s.Installation)
		s.run("ledger retention erase-user u-1 --org acme --reason asked")
		s.expectBad("rated_bad", 1)
		s.RestartControl()
		s.expectBad("rated_bad", 1)
	})
}

func TestRatings_OfBlockedCallersAreIgnored(t *testing.T) {
	runRatedSite(t, func(s *ratedSite) {
		ofUser, ofOther, ofOrg := s.ask(s.acme, "u-1"), s.ask(s.acme, "u-2"), s.ask(s.globex, "u-3")
		s.run("block user=u-1 org=acme --reason abuse")
		s.run("block org=globex --reason abuse")
		s.rate(s.acme, ofUser, "bad", "")
		s.rate(s.acme, ofOther, "bad", "")
		s.rate(s.globex, ofOrg, "bad", "")
		s.expectBad("rated_bad", 1)
	})
}

func TestRatings_RefuseInvalidInputAndFloods(t *testing.T) {
	runRatedSite(t, func(s *ratedSite) {
		const one = `{"request":"r-1","rating":"bad"}`
		list := func(count int) string { return `{"ratings":[` + strings.Repeat(one+",", count-1) + one + `]}` }
		for body, want := range map[string]string{
			``:                                 "not a rating",
			`{"request":"r-1","rating":1}`:     "not a rating",
			`{"request":"r-1","rating":"meh"}`: `Send \"good\" or \"bad\"`,
			`{"rating":"bad"}`:                 "is missing",
			`{"request":"r-1","rating":"bad","text":"rude"}`:   "not a rating",
			`{"request":"r-1","rating":"bad","name":"report"}`: "reserved",
			`{"ratings":[` + one + `,{}]}`:                     "Rating 2 is invalid",
			list(1001):                                         "between 1 and 1000",
		} {
			if status, text := s.post(s.acme, "/andon/ratings", body); status != http.StatusBadRequest || !strings.Contains(text, want) {
				s.t.Errorf("%.60s gets %d: %s", body, status, text)
			}
		}
		if status, _ := s.post("wrong-key", "/andon/ratings", one); status != http.StatusUnauthorized {
			s.t.Errorf("a wrong key gets %d", status)
		}
		status := 0
		for i := 0; i < 60 && status != http.StatusTooManyRequests; i++ {
			status, _ = s.post(s.acme, "/andon/ratings", list(1000))
		}
		if status != http.StatusTooManyRequests {
			s.t.Errorf("a flood gets %d", status)
		}
	})
}

func TestMarks_SelectRequests(t *testing.T) {
	runRatedSite(t, func(s *ratedSite) {
		const format = `{"model":"sim-large","stream":%t,"max_tokens":%d,"response_format":{"type":"json_object"},"messages":[{"role":"user","content":%q}]}`
		for _, isStreamed := range []bool{false, true} {
			s.post(s.acme, "/v1/chat/completions", fmt.Sprintf(format, isStreamed, 100, "Hello."))
			s.post(s.acme, "/v1/chat/completions", fmt.Sprintf(format, isStreamed, 100, "sim: wrong=1"))
			s.post(s.acme, "/v1/chat/completions", fmt.Sprintf(format, isStreamed, 1, "a classifier's request\nsim: wrong=1"))
			s.post(s.acme, "/v1/chat/completions", fmt.Sprintf(format, isStreamed, 17, `sim: text="`+strings.Repeat("word ", 50)+`"`))
		}
		s.run("clamp output_tokens=20 --all --reason cost")
		s.post(s.acme, "/v1/chat/completions", fmt.Sprintf(format, false, 100, `sim: text="`+strings.Repeat("word ", 50)+`"`))
		s.RestartGateway(s.ListGateways()[0])
		for _, mark := range []string{"malformed", "truncated"} {
			s.expectBad(mark, 2)
			if listed := s.run("requests list --mark " + mark); strings.Count(listed, "sim-large") != 2 {
				s.t.Errorf("the list of the mark %s is:\n%s", mark, listed)
			}
		}
		expectTexts(t, s.run("models quality"), "cannot tell whether the answers are right")
	})
}
