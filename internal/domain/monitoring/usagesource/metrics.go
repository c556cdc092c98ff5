package usagesource

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// AllModels stands for every model of an upstream whose server names none, as llama.cpp does.
const AllModels = ""

// maxSeries limits the series that Andon reads from one page.
const maxSeries = 20_000

// startHeader is the header in which llama.cpp sends the start time of its process.
const startHeader = "Process-Start-Time-Unix"

// series identifies a counter. Each replica's counters are followed separately, because a sum would hide a reset.
type series struct {
	page   int    // the index of its URL
	name   string // of the metric, as in seriesKinds
	labels string // all of them, sorted
	model  string
}

// Counters is one reading of all pages of a metrics source.
type Counters struct {
	// SampledAt is when Prometheus scraped the oldest counter of a /federate page. It is zero for a server's own page.
	SampledAt time.Time

	lag    time.Duration // as in Growth
	values map[series]int64
	starts []string // for each page: its startHeader
}

// Growth is what a metrics source has counted between two readings. Its maps are by model.
type Growth struct {
	Added  map[string]Counts // has every model that the later reading names
	Totals map[string]Counts // the values of the later reading

	// Fresh has the values of the counters that are new or were reset. Nobody knows when those tokens were counted.
	Fresh map[string]Counts

	// Incomplete says that tokens may be missing, because a counter was reset, appeared or disappeared.
	Incomplete bool

	// Lag is how long a token can take to appear on the page.
	Lag time.Duration
}

// ReadCounters reads all pages of a metrics source. It fails if one of them does.
func (r *Reader) ReadCounters(ctx context.Context) (*Counters, error) {
	const parallelPages = 8
	urls := r.settings.URLs
	pages := make([]*Counters, len(urls))
	failures := make([]error, len(urls))
	slots := make(chan struct{}, parallelPages)
	var readers sync.WaitGroup
	for i, address := range urls {
		slots <- struct{}{}
		readers.Go(func() {
			defer func() { <-slots }()
			pages[i], failures[i] = r.readServer(ctx, i, address)
		})
	}
	readers.Wait()
	var failure error
	for _, err := range failures {
		if failure == nil || RetryAfter(err) > RetryAfter(failure) {
			failure = err
		}
	}
	if failure != nil {
		return nil, failure
	}
	all := &Counters{values: map[series]int64{}}
	for _, page := range pages {
		all.add(page)
	}
	return all, nil
}

func (r *Reader) readPage(ctx context.Context, index int, address string) (*Counters, error) {
	body, header, err := r.get(ctx, address, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", describeAddress(address), err)
	}
	page, err := parseMetrics(index, body)
	if err != nil {
		return nil, fmt.Errorf("cannot use %s: %w", describeAddress(address), err)
	}
	page.starts = []string{header.Get(startHeader)}
	return page, nil
}

func (c *Counters) add(page *Counters) {
	maps.Copy(c.values, page.values)
	c.starts = append(c.starts, page.starts...)
	c.lag = max(c.lag, page.lag)
	c.noteSampleTime(page.SampledAt)
}

func (c *Counters) noteSampleTime(at time.Time) {
	if !at.IsZero() && (c.SampledAt.IsZero() || at.Before(c.SampledAt)) {
		c.SampledAt = at
	}
}

// parseMetrics reads the known series of a page in Prometheus's text format.
func parseMetrics(index int, body []byte) (*Counters, error) {
	known, err := selectKnownSeries(body)
	if err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(known)
	if err != nil { // Its text quotes the page.
		return nil, errors.New("a counter has a non-numeric value, or is not in Prometheus's text format")
	}
	page := &Counters{values: map[series]int64{}}
	hasTokens := false
	for spelling, family := range families {
		name, isKnown := spellings[spelling]
		if !isKnown {
			continue
		}
		hasTokens = hasTokens || seriesKinds[name] == outputTokens || seriesKinds[name] == inputTokens
		err := page.addFamily(index, spelling, family)
		if err != nil {
			return nil, err
		}
	}
	if !hasTokens {
		return nil, explainNoCounters(body)
	}
	return page, nil
}

// selectKnownSeries returns the lines that Andon needs, so that thousands of histogram buckets cost no memory, and a
// mistake in another metric does no harm. It drops the TYPE lines too, so all samples are untyped.
func selectKnownSeries(body []byte) (*bytes.Buffer, error) {
	known := new(bytes.Buffer)
	count := 0
	for line := range bytes.Lines(body) {
		line = bytes.TrimSpace(line)
		if spellings[string(findMetricName(line))] == "" {
			continue
		}
		count++
		if count > maxSeries {
			return nil, fmt.Errorf("the page has more than %d token counters. Select fewer with match[]", maxSeries)
		}
		known.Write(line)
		known.WriteByte('\n')
	}
	return known, nil
}

// addFamily adds the series of one metric. A series that the page has in two spellings counts once.
func (c *Counters) addFamily(index int, spelling string, family *dto.MetricFamily) error {
	name := spellings[spelling]
	kind := seriesKinds[name]
	if strings.HasPrefix(spelling, rayPrefix) {
		c.lag = rayLag
	}
	isSeen := map[series]bool{}
	for _, sample := range family.GetMetric() {
		id := identifySeries(index, name, sample)
		value := sample.GetUntyped().GetValue()
		switch {
		case math.IsNaN(value) || value < 0 || value > maxCount:
			return fmt.Errorf("%s has the value %v, which is not a valid count", spelling, value)
		case kind != startTime && id.model == AllModels && !strings.HasPrefix(name, "llamacpp:"):
			return fmt.Errorf("%s has no label model_name. If Prometheus removes that label, read the server's own page", spelling)
		case isSeen[id]:
			return fmt.Errorf("%s appears twice with the same labels", spelling)
		}
		isSeen[id] = true
		c.values[id] = max(c.values[id], int64(value))
		if sample.TimestampMs != nil && kind != startTime {
			c.noteSampleTime(time.UnixMilli(sample.GetTimestampMs()))
		}
	}
	return nil
}

func identifySeries(index int, name string, sample *dto.Metric) series {
	id := series{page: index, name: name}
	var labels []string
	for _, label := range sample.GetLabel() {
		labels = append(labels, fmt.Sprintf("%q=%q", label.GetName(), label.GetValue()))
		if label.GetName() == "model_name" {
			id.model = escapeName(label.GetValue())
		}
	}
	slices.Sort(labels)
	id.labels = strings.Join(labels, ",")
	return id
}

// GrowthSince compares the reading with an earlier one, which is nil for the first. The first value of a counter, and
// its first value after a reset, are in Fresh and not in Added.
func (c *Counters) GrowthSince(previous *Counters) Growth {
	growth := Growth{Added: map[string]Counts{}, Totals: map[string]Counts{}, Fresh: map[string]Counts{}, Lag: c.lag}
	if previous == nil {
		previous = new(Counters)
	}
	growth.Incomplete = !slices.Equal(c.starts, previous.starts)
	for id, value := range c.values {
		before, wasKnown := previous.values[id]
		kind := seriesKinds[id.name]
		if kind == startTime {
			growth.Incomplete = growth.Incomplete || wasKnown && value != before
			continue
		}
		if !wasKnown || value < before {
			growth.Incomplete = true
			growth.Fresh[id.model] = growth.Fresh[id.model].Plus(kind.toCounts(value))
			before = value
		}
		growth.Added[id.model] = growth.Added[id.model].Plus(kind.toCounts(value - before))
		growth.Totals[id.model] = growth.Totals[id.model].Plus(kind.toCounts(value))
	}
	for id := range previous.values {
		_, isKnown := c.values[id]
		if !isKnown && seriesKinds[id.name] != startTime {
			growth.Incomplete = true
		}
	}
	return growth
}
