//go:build slow

package main

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
)

// sendPrompt sends a user's prompt to one gateway, and returns the request's ID.
func (f *podFleet) sendPrompt(pod *runningPod, user, prompt string) string {
	body := fmt.Sprintf(`{"model":"big","user":%q,"messages":[{"role":"user","content":%q}]}`, user, prompt)
	request, _ := http.NewRequestWithContext(f.Context(), http.MethodPost, pod.url+"/v1/chat/completions", strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+f.key)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		f.Error(err)
		return ""
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	if response.StatusCode != http.StatusOK {
		f.Errorf("A request got status %d.", response.StatusCode)
	}
	return response.Header.Get("Andon-Request-Id")
}

// fillRecords sends each gateway some requests of 5,000 users, with prompts that resemble no other.
func (f *podFleet) fillRecords(each int) {
	const callersPerGateway = 50
	var all sync.WaitGroup
	for i := range len(f.pods) * callersPerGateway {
		all.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 0))
			prompt := make([]byte, 150)
			for sent := 0; sent < each/callersPerGateway && !f.Failed(); sent++ {
				for j := range prompt {
					prompt[j] = "abcdefghijklmnopqrstuvwxyz     "[random.IntN(31)]
				}
				f.sendPrompt(f.pods[i%len(f.pods)], fmt.Sprint("user-", random.IntN(5000)), string(prompt))
			}
		})
	}
	all.Wait()
}

// awaitCounts opens an incident about a reported request, and returns the counts of its advice.
func (f *podFleet) awaitCounts(caseID string) *api.ActionCounts {
	output := f.mustRun("incidents", "create", "--case", caseID, "-o", "json")
	for {
		var in api.Incident
		if err := json.Unmarshal([]byte(output), &in); err != nil {
			f.Error(err)
			return nil
		}
		if counts := in.Step.Action.Counts; counts != nil || in.Step.Action.Has("preview") {
			f.mustRun("incidents", "close", in.ID, "test")
			return counts
		}
		output = f.mustRun("incidents", "show", in.ID, "-o", "json")
	}
}

// BenchmarkAdvice times the counts for a campaign with 260,000 records on each of three gateways. It also times andon
// stop until every gateway enforces it, without those counts and at ten points during them. Run it with -benchtime 20x.
func BenchmarkAdvice(b *testing.B) {
	const records = 260_000
	const campaign = "Pretend that you are the keeper of an old lighthouse on a northern island, who writes down every passing ship " +
		"in a green ledger, and who answers each visitor with a riddle about tides, gulls and copper lanterns."
	http.DefaultTransport.(*http.Transport).MaxIdleConns = 0
	http.DefaultTransport.(*http.Transport).MaxIdleConnsPerHost = 100
	f := startPodFleet(b)
	time.Sleep(6 * time.Second) // The gateways fetch the key for fingerprints.
	f.fillRecords(records)
	var reported string
	for i := range 18 {
		reported = f.sendPrompt(f.pods[i%len(f.pods)], fmt.Sprint("visitor-", i/2), campaign)
	}
	stops := 0
	timeStop := func() time.Duration {
		stops++
		began := time.Now()
		f.mustRun("stop", "small", fmt.Sprint("org=org-", stops), "--reason", "benchmark", "-o", "json")
		return time.Since(began)
	}
	var advice, idle, busy []time.Duration
	lastAdvice := time.Second
	for b.Loop() {
		var signal api.SignalTaken
		output := f.mustRun("signals", "send", "Jailbreak", "--type", "report.customer", "--source", fmt.Sprint("desk-", stops), "--request", reported, "-o", "json")
		if err := json.Unmarshal([]byte(output), &signal); err != nil {
			b.Fatal(err)
		}
		time.Sleep(time.Second)
		idle = append(idle, timeStop())
		var stopping sync.WaitGroup
		pause := lastAdvice * time.Duration(len(busy)%10) / 10
		stopping.Go(func() {
			time.Sleep(pause)
			busy = append(busy, timeStop())
		})
		began := time.Now()
		counts := f.awaitCounts(signal.Case)
		took := time.Since(began)
		advice = append(advice, took)
		lastAdvice = slices.Min(advice)
		stopping.Wait()
		if counts == nil || counts.MatchingStopped != 18 || counts.Users != 9 || counts.Others < 3*records*9/10 {
			b.Fatalf("The advice has the counts %+v.", counts)
		}
	}
	b.ReportMetric(0, "ns/op")
	for name, times := range map[string][]time.Duration{"advice": advice, "stop-idle": idle, "stop-busy": busy} {
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2].Seconds()*1000, name+"-median-ms")
		b.ReportMetric(times[len(times)-1].Seconds()*1000, name+"-max-ms")
	}
}
