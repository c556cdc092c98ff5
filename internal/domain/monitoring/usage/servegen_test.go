//go:build slow

package usage

import (
	"archive/tar"
	"compress/gzip"
	"encoding/csv"
	"flag"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/publicdata"
)

var serveGenFolder = flag.String("servegen", "", "a `folder` of ServeGen's repository to measure instead of m-small, such as data/language/m-mid")

const (
	week = 7 * perDay

	// The price of a token, in millionths of a dollar.
	inputPrice  = 3
	outputPrice = 15
)

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openPublicData(t *testing.T, name string) io.Reader {
	file, err := os.Open(publicdata.Path(t, name))
	failOn(t, err)
	t.Cleanup(func() { file.Close() })
	return file
}

func parseTrace(t *testing.T, file io.Reader) (requests []int64) {
	rows, err := csv.NewReader(file).ReadAll()
	failOn(t, err)
	for _, row := range rows {
		perSecond, err := strconv.ParseFloat(row[1], 64)
		failOn(t, err)
		requests = append(requests, int64(math.Round(perSecond*Interval.Seconds())))
	}
	return requests
}

// readServeGen returns each client's requests per interval, for two weeks.
func readServeGen(t *testing.T) (clients [][]int64) {
	if *serveGenFolder != "" {
		names, _ := filepath.Glob(filepath.Join(*serveGenFolder, "*-trace.csv"))
		for _, name := range names {
			data, err := os.ReadFile(name)
			failOn(t, err)
			clients = append(clients, parseTrace(t, strings.NewReader(string(data))))
		}
		return clients
	}
	unzipped, err := gzip.NewReader(openPublicData(t, "servegen/language-m-small-rates.tar.gz"))
	failOn(t, err)
	archive := tar.NewReader(unzipped)
	for {
		h, err := archive.Next()
		if err == io.EOF {
			return clients
		}
		failOn(t, err)
		if strings.HasSuffix(h.Name, "-trace.csv") {
			clients = append(clients, parseTrace(t, archive))
		}
	}
}

// azureTrace has, for each n, the total usage of the first n requests of a service.
type azureTrace []Amounts

func readAzureTrace(t *testing.T, service string) azureTrace {
	rows, err := csv.NewReader(openPublicData(t, "azure-llm-2023/AzureLLMInferenceTrace_"+service+".csv")).ReadAll()
	failOn(t, err)
	totals := azureTrace{{}}
	for i, row := range rows[1:] {
		input, err := strconv.ParseInt(row[1], 10, 64)
		failOn(t, err)
		output, err := strconv.ParseInt(row[2], 10, 64)
		failOn(t, err)
		totals = append(totals, totals[i].add(Amounts{1, input + output, input*inputPrice + output*outputPrice}))
	}
	return totals
}

// sum returns the usage of n consecutive requests. The trace starts again at its end.
func (a azureTrace) sum(first, n int64) (used Amounts) {
	length := int64(len(a) - 1)
	last := first + n
	for m := range used {
		used[m] = (last/length-first/length)*a[length][m] + a[last%length][m] - a[first%length][m]
	}
	return used
}

func countActiveHours(requests []int64) (hours int) {
	for hour := range slices.Chunk(requests, perHour) {
		hours += int(min(slices.Max(hour), 1))
	}
	return hours
}

// measureDetection adds requests to one client for six hours, on a copy of the detector. It returns the delay of
// the first signal, or 0 if there is none.
func measureDetection(d *Detector, key string, requests []int64, start int, added int64) time.Duration {
	trial := *d
	trial.Pending = nil
	trial.Callers = map[caller]*history{}
	for who, h := range d.Callers {
		clone := *h
		clone.Days = slices.Clone(h.Days)
		clone.Earlier = slices.Clone(h.Earlier)
		trial.Callers[who] = &clone
	}
	for i := start; i < start+6*perHour; i++ {
		trial.Add(timeOf(i), "", key, Amounts{requests[i] + added})
	}
	found := trial.Check(timeOf(start + 6*perHour))
	if len(found) == 0 {
		return 0
	}
	return found[0].At.Sub(timeOf(start))
}

// TestServeGen_Recall adds a multiple of each client's mean at random times of the second week.
func TestServeGen_Recall(t *testing.T) {
	t.Parallel()
	const trials = 20
	clients := readServeGen(t)
	random := rand.New(rand.NewPCG(1, 1))
	starts := map[int][]int{}
	for k := range clients {
		for range trials {
			at := week + random.IntN(week-6*perHour)
			starts[at] = append(starts[at], k)
		}
	}
	var d Detector
	delays := map[int64][]time.Duration{}
	steadyHits := map[int64]int{}
	steadyTrials := 0
	for i := range 2 * week {
		for _, k := range starts[i] {
			isSteady := countActiveHours(clients[k])*100 >= 80*14*24
			if isSteady {
				steadyTrials++
			}
			var total int64
			for _, n := range clients[k] {
				total += n
			}
			for _, factor := range []int64{3, 10, 30} {
				delay := measureDetection(&d, strconv.Itoa(k), clients[k], i, factor*total/(2*week))
				if delay > 0 {
					delays[factor] = append(delays[factor], delay)
				}
				if delay > 0 && isSteady {
					steadyHits[factor]++
				}
			}
		}
		for k := range clients {
			d.Add(timeOf(i), "", strconv.Itoa(k), Amounts{clients[k][i]})
		}
		d.Check(timeOf(i + 1))
	}
	for factor, least := range map[int64][2]float64{3: {23, 41}, 10: {53, 95}, 30: {61, 100}} {
		found := slices.Sorted(slices.Values(delays[factor]))
		all := 100 * float64(len(found)) / float64(trials*len(clients))
		steady := 100 * float64(steadyHits[factor]) / float64(steadyTrials)
		t.Logf("%d times: %.0f%% of all keys, %.0f%% of %d steady keys, median delay %v", factor, all, steady, steadyTrials/trials, found[len(found)/2])
		if *serveGenFolder == "" && (all < least[0] || steady < least[1]) {
			t.Errorf("recall at %d times is below %v", factor, least)
		}
	}
}

// TestServeGen_FalseAlarms counts the keys and days with a signal in the second week. Each client's requests get the
// token counts of consecutive requests to one of two Azure services, which is our own composition.
func TestServeGen_FalseAlarms(t *testing.T) {
	t.Parallel()
	const rounds = 10
	clients := readServeGen(t)
	services := []azureTrace{readAzureTrace(t, "code"), readAzureTrace(t, "conv")}
	random := rand.New(rand.NewPCG(1, 1))
	alarms := map[string]int{}
	for round := range rounds {
		var d Detector
		for k, requests := range clients {
			service := services[(k+round)%2]
			next := random.Int64N(int64(len(service)))
			for i, n := range requests {
				d.Add(timeOf(i), "", strconv.Itoa(k), service.sum(next, n))
				next += n
			}
		}
		days := map[string]bool{}
		for _, f := range d.Check(timeOf(2 * week)) {
			if f.At.After(timeOf(week)) {
				days[f.Key+" "+f.At.Add(-Interval).Format(time.DateOnly)] = true
			}
		}
		for day := range days {
			alarms[day]++
		}
	}
	total := 0
	for _, n := range alarms {
		total += n
	}
	rate := 100 * float64(total) / float64(rounds*len(clients))
	t.Logf("%.1f false alarms per 100 keys per week, for %d keys; rounds with each alarm: %v", rate, len(clients), alarms)
	if rate >= 5 {
		t.Error("there are too many false alarms")
	}
}

// TestServeGen_FirstThreeDays counts the keys with a case in the first three days of an installation. It starts on each
// of eleven days, with all clients and with groups of ten, and with and without prices. The requests get their token
// counts as in TestServeGen_FalseAlarms.
func TestServeGen_FirstThreeDays(t *testing.T) {
	t.Parallel()
	clients := readServeGen(t)
	services := []azureTrace{readAzureTrace(t, "code"), readAzureTrace(t, "conv")}
	random := rand.New(rand.NewPCG(1, 1))
	for _, size := range []int{len(clients), 10} {
		for _, hasPrices := range []bool{true, false} {
			keys, cases := 0, 0
			for firstDay := range 11 {
				for group := range slices.Chunk(random.Perm(len(clients)), size) {
					var d Detector
					reported := map[string]bool{}
					for i := firstDay * perDay; i < (firstDay+3)*perDay; i++ {
						for _, k := range group {
							used := services[k%2].sum(random.Int64N(int64(len(services[k%2]))), clients[k][i])
							bill := Bill{Tokens: used[1], Spend: used[2]}
							if !hasPrices {
								bill = Bill{Tokens: used[1], Unpriced: used[1]}
							}
							d.AddBill(timeOf(i+1), "", strconv.Itoa(k), "model", bill)
						}
						for _, f := range d.Check(timeOf(i + 2)) {
							reported[f.Key] = true
						}
					}
					keys += len(group)
					cases += len(reported)
				}
			}
			rate := 100 * float64(cases) / float64(keys)
			t.Logf("Installations of %d keys, prices %t: %d of %d keys have a case, or %.1f in 100.", size, hasPrices, cases, keys, rate)
			if rate > 2 {
				t.Error("There are too many cases.")
			}
		}
	}
}
