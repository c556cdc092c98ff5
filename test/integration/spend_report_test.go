package integration

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/app/apptest"
	"andon/internal/sim"
)

var spendSeeds = flag.Int("spend-seeds", 2, "how many seeds TestSpend_ReportMetricAndGaugeAgree plays")

// acme gets only responses with usage, and globex also streams without it.
func TestSpend_ReportMetricAndGaugeAgree(t *testing.T) {
	t.Parallel()
	for seed := range *spendSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			config := strings.Replace(pricedConfig, "sim-large, upstream: sim,", "sim-large, upstream: sim, fallback: sim-small,", 1)
			runSpendSite(t, apptest.Options{Gateways: 3, Config: config}, func(_ *testing.T, s *spendSite) { playRandomSpend(s, uint64(seed)) })
		})
	}
}

func playRandomSpend(s *spendSite, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	var bill float64
	var sent int64
	sendSome := func() {
		for range 20 + random.IntN(20) {
			request := spendRequest{model: []string{"sim-large", "sim-small"}[random.IntN(2)], tokens: 1 + random.IntN(400)}
			if status, body := s.send(s.acme, request); status == http.StatusOK {
				bill += readBill(s.t, body)
			}
			request.isStreamed = random.IntN(2) == 0
			s.send(s.globex, request)
			sent += 2
			time.Sleep(time.Duration(random.IntN(400)) * time.Millisecond)
		}
	}
	sendSome()
	s.run("limit --all --per org --spend 1000/month --reason budgets")
	sendSome()
	metrics := map[string]float64{}
	readMetrics := func(gateway string) {
		for _, org := range []string{"acme", "globex"} {
			metrics[org] += s.readSpendMetric(gateway, org)
		}
	}
	for _, gateway := range s.ListGateways() {
		readMetrics(gateway)
		s.ReplaceGateway(gateway)
		if gateway == "gateway-3" {
			s.Provider.Fail("sim-large", sim.Failure{Status: http.StatusInternalServerError})
			sendSome()
			s.run("failover sim-large --to sim-small --yes")
		}
	}
	sendSome()
	for _, gateway := range s.ListGateways() {
		readMetrics(gateway)
	}

	gauge := s.readGauge("c-1")
	report := runForJSON[api.CustomerUsage](s, "callers usage --month "+correction.NameMonth(time.Now()))
	if len(report.Customers) != 2 || len(gauge.Fullest) != 2 || report.Total.Estimated == 0 || report.Total.Requests != sent || report.Total.Unpriced != 0 {
		s.t.Fatalf("After %d requests, the report is %+v and the gauge %+v.", sent, report, gauge)
	}
	for i, row := range report.Customers {
		for source, dollars := range map[string]float64{"metric": metrics[row.Org], "gauge": gauge.Fullest[i].Used} {
			if math.Abs(dollars-*row.Cost) > *row.Cost/1000 {
				s.t.Errorf("The %s of %s is $%f, and its report $%f.", source, row.Org, dollars, *row.Cost)
			}
		}
		if row.Org == "acme" && math.Abs(*row.Cost-bill) >= 0.005 {
			s.t.Errorf("The report has $%f for acme, and the provider's bill $%f.", *row.Cost, bill)
		}
	}
}

func TestSpend_StreamsWithoutUsageHaveACost(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		s.send(s.acme, spendRequest{tokens: 100, isStreamed: true})
		time.Sleep(time.Second)
		request := runForJSON[api.RequestList](s, "requests list").Requests[0]
		total := runForJSON[api.CustomerUsage](s, "callers usage").Total
		if request.Cost == nil || !request.IsEstimated || math.Abs(*request.Cost-*total.Cost) > 1e-6 || total.Estimated != 1 || total.InputTokens == 0 {
			t.Errorf("The record is %+v, and the report's total %+v.", request, total)
		}
		expectTexts(t, s.run("callers usage"), "The cost of 1 request is an estimate")
	})
}

func TestSpend_APinnedSnapshotCostsWhatItsModelCosts(t *testing.T) {
	config := strings.Replace(pricedConfig, "sim-large, upstream: sim,", "sim-large, upstream: sim, version: v2, versions: [{version: v1, upstream_model: sim-large-v1}],", 1)
	config = strings.Replace(config, "gateway:\n", "gateway:\n  prices_file: "+writePrices(t)+"\n", 1)
	config = strings.Replace(config, "sim-large-v1}], price: {input_per_m: 300, output_per_m: 1000}", "sim-large-v1}]", 1)
	runSpendSite(t, apptest.Options{Config: config}, func(t *testing.T, s *spendSite) {
		s.run("pin sim-large v1 --yes --reason test")
		bill := readBill(t, s.spend(s.acme, 10, http.StatusOK))
		time.Sleep(time.Second)
		request := runForJSON[api.RequestList](s, "requests list").Requests[0]
		if request.Cost == nil || math.Abs(*request.Cost-bill) > 1e-6 {
			t.Errorf("The request %+v does not cost $%f.", request, bill)
		}
		if preview := s.run("limit --spend 50/1d --per key --all --preview"); strings.Contains(preview, "no price in") {
			t.Errorf("The preview predicts refusals:\n%s", preview)
		}
	})
}

// writePrices returns a price table that has the alias sim-large, but none of its snapshots.
func writePrices(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "prices.json")
	must(t, os.WriteFile(file, []byte(`{"sim-large":{"mode":"chat","litellm_provider":"openai","input_cost_per_token":0.0003,"output_cost_per_token":0.001}}`), 0o600))
	return file
}

func TestSpend_APriceTableAlsoPricesThePast(t *testing.T) {
	runSpendSite(t, apptest.Options{Config: unpricedConfig}, func(t *testing.T, s *spendSite) {
		bill := readBill(t, s.spend(s.acme, 10, http.StatusOK))
		if total := runForJSON[api.CustomerUsage](s, "callers usage").Total; total.Cost != nil || total.Unpriced != 1 || total.OutputTokens != 100 {
			t.Errorf("Without a price, the total is %+v.", total)
		}
		expectTexts(t, s.run("callers usage"), "unknown")
		s.RollOut(pricedConfig)
		total := runForJSON[api.CustomerUsage](s, "callers usage").Total
		if total.Cost == nil || math.Abs(*total.Cost-bill) > 1e-6 || total.Estimated != 1 || total.Unpriced != 0 {
			t.Errorf("With a price, the total is %+v, want $%f.", total, bill)
		}
	})
}

func TestSpend_ReportGroupsSortsAndWritesCSV(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		for range 5 {
			s.spend(s.acme, 1, http.StatusOK)
		}
		s.send(s.CreateKey("=1+1"), spendRequest{model: "sim-small", tokens: 500})
		rows := runForJSON[api.CustomerUsage](s, "callers usage --by org,key,model").Customers
		if len(rows) != 2 || rows[0].Org != "=1+1" || rows[0].Key != "k-3" || rows[0].Model != "sim-small" || rows[1].Requests != 5 {
			t.Errorf("The rows are %+v.", rows)
		}
		file := filepath.Join(t.TempDir(), "report.csv")
		expectTexts(t, s.run("callers usage --by org,model --csv "+file), "Wrote 2 rows")
		expectTexts(t, string(require(os.ReadFile(file))), "org,key,model,requests,", "\n'=1+1,,sim-small,1,1,")
		for line, want := range map[string]string{
			"--month January":            "is not a month",
			"--month 2999-01":            "has not begun",
			"--month 2000-01 --since 1d": "either a month",
			"--by team":                  "cannot be grouped",
		} {
			output, code := s.RunCommand(strings.Fields("callers usage " + line)...)
			if code == 0 || !strings.Contains(output, want) {
				t.Errorf("%s exits with %d and says: %s", line, code, output)
			}
		}
	})
}

func TestSpend_PreviewOfAHigherLimitAfterRefusals(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		s.run("limit org=acme --spend 1/1d --reason cap")
		for range 30 {
			body := `{"model":"sim-large","messages":[{"role":"user","content":"sim: tokens=100"}]}`
			require(s.SendRequest(t.Context(), s.acme, "/v1/chat/completions", body)).Body.Close()
			time.Sleep(time.Second)
		}
		if preview := runForJSON[api.Preview](s, "limit org=acme --spend 6/1d --instead-of c-1 --preview"); preview.Limited == nil || *preview.Limited != 0 {
			t.Errorf("The preview predicts refusals: %+v", preview)
		}
	})
}
