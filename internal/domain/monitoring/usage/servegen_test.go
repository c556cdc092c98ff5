//go:build slow

package usage

import (
	"archive/tar"
	"compress/gzip"
	"encoding/csv"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// readServeGen returns each client's requests per interval, for two weeks.
func readServeGen(t *testing.T) (clients [][]int64) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	file, err := os.Open("../../../../../shared/data/servegen/language-m-small-rates.tar.gz")
	if err != nil {
		t.Skip("../shared/data is missing")
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	must(err)
	for archive := tar.NewReader(unzipped); ; {
		h, err := archive.Next()
		if err == io.EOF {
			return clients
		}
		if must(err); !strings.HasSuffix(h.Name, "-trace.csv") {
			continue
		}
		rows, err := csv.NewReader(archive).ReadAll()
		must(err)
		requests := make([]int64, len(rows))
		for i, row := range rows {
			perSecond, err := strconv.ParseFloat(row[1], 64)
			must(err)
			requests[i] = int64(math.Round(perSecond * Interval.Seconds()))
		}
		clients = append(clients, requests)
	}
}

// TestServeGen measures the second week. Each trial adds six hours of a multiple of one client's mean.
// A false alarm is a key and day with signals in the unchanged data.
func TestServeGen(t *testing.T) {
	t.Parallel()
	const week, length, trials = 7 * perDay, 6 * perHour, 20
	clients, random := readServeGen(t), rand.New(rand.NewPCG(1, 1))
	starts := map[int][]int{}
	for k := range clients {
		for range trials {
			at := week + random.IntN(week-length)
			starts[at] = append(starts[at], k)
		}
	}
	var d Detector
	alarms, delays, steadyHits, steadyTrials := map[string]int{}, map[int64][]time.Duration{}, map[int64]int{}, 0
	for i := range 2 * week {
		for _, k := range starts[i] {
			sum, hours := int64(0), 0
			for _, n := range clients[k] {
				sum += n
			}
			for hour := range slices.Chunk(clients[k], perHour) {
				hours += int(min(slices.Max(hour), 1))
			}
			isSteady := hours*100 >= 80*14*24
			if isSteady {
				steadyTrials++
			}
			for _, factor := range []int64{3, 10, 30} {
				trial := Detector{Callers: map[caller]*history{}}
				for who, h := range d.Callers {
					trial.Callers[who] = &history{slices.Clone(h.Days), h.Last, h.Recent, h.NextReport}
				}
				for j := i; j < i+length; j++ {
					trial.Add(timeOf(j), "", strconv.Itoa(k), Amounts{clients[k][j] + factor*sum/(2*week)})
				}
				if found := trial.Check(timeOf(i + length)); len(found) > 0 {
					if delays[factor] = append(delays[factor], found[0].At.Sub(timeOf(i))); isSteady {
						steadyHits[factor]++
					}
				}
			}
		}
		for k := range clients {
			d.Add(timeOf(i), "", strconv.Itoa(k), Amounts{clients[k][i]})
		}
		for _, f := range d.Check(timeOf(i + 1)) {
			if i >= week {
				alarms[f.Key+" "+timeOf(i).Format(time.DateOnly)]++
			}
		}
	}
	for factor, least := range map[int64][2]float64{3: {8, 15}, 10: {53, 92}, 30: {61, 95}} {
		found := slices.Sorted(slices.Values(delays[factor]))
		all, steady := 100*float64(len(found))/float64(trials*len(clients)), 100*float64(steadyHits[factor])/float64(steadyTrials)
		t.Logf("%d times: %.0f%% of all keys, %.0f%% of %d steady keys, median delay %v", factor, all, steady, steadyTrials/trials, found[len(found)/2])
		if all < least[0] || steady < least[1] {
			t.Errorf("recall at %d times is below %v", factor, least)
		}
	}
	t.Logf("%.1f false alarms per 100 keys per week: %v", 100*float64(len(alarms))/float64(len(clients)), alarms)
	if len(alarms) > 2 {
		t.Error("there are more than two false alarms")
	}
}
