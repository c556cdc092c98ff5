package console

import (
	"cmp"
	"math"
	"net/url"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// qualityPeriod is a choice of the page's form.
type qualityPeriod struct {
	Name, Label string
	span        time.Duration
}

// qualityPeriods has the default first.
var qualityPeriods = []qualityPeriod{{"24h", "Last 24 hours", 24 * time.Hour}, {"1h", "Last hour", time.Hour}, {"7d", "Last 7 days", 7 * 24 * time.Hour}}

type qualityData struct {
	api.Quality
	Model   string
	Models  []api.Model
	Period  qualityPeriod
	Periods []qualityPeriod
	Columns []mark.Definition
	Mark    mark.Definition // of the chart
	Chart   *timeChart
}

// listMarks returns the marks that a form offers, including the selected one.
func listMarks(selected string) []mark.Definition { return api.ListMarks(api.Marks{selected: {}}) }

func (v *visit) showQuality() error {
	query := v.r.URL.Query()
	d := &qualityData{Model: query.Get("model"), Periods: qualityPeriods}
	d.Period = cmp.Or(slicesx.Find(qualityPeriods, func(p qualityPeriod) bool { return p.Name == query.Get("since") }), qualityPeriods[0])
	since := v.Now().Add(-d.Period.span).UTC().Format(time.RFC3339)
	var err error
	if d.Quality, err = fetch(v, ops.Call(ops.GetQuality).With("model", d.Model).With("since", since)); err != nil {
		return err
	}
	models, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	d.Models = models.Models
	d.Columns = d.ListColumns()
	d.Mark = cmp.Or(slicesx.Find(d.Columns, func(m mark.Definition) bool { return string(m.Mark) == query.Get("mark") }), d.findCommonest())
	d.Chart = d.drawRates()
	return v.show("quality", "models", "Quality", d)
}

// Command returns the command that shows the same table.
func (d *qualityData) Command() string {
	args := slicesx.Filter([]string{"models", "quality", d.Model, "--since", d.Period.Name}, func(arg string) bool { return arg != "" })
	return words.Command(args...)
}

// findCommonest returns the mark that most responses have.
func (d *qualityData) findCommonest() mark.Definition {
	commonest, most := d.Columns[0], int64(0)
	for _, column := range d.Columns {
		var count int64
		for _, row := range d.Rows {
			count += row.Marks[string(column.Mark)].Count
		}
		if count > most {
			commonest, most = column, count
		}
	}
	return commonest
}

func (d *qualityData) drawRates() *timeChart {
	rates := slicesx.Map(d.Timeline, func(marks api.Marks) float64 {
		if count := marks[string(d.Mark.Mark)]; count.Of > 0 {
			return 100 * count.Share()
		}
		return math.NaN()
	})
	format := func(rate float64) string { return percent(rate / 100) }
	return newLineChart("Share of "+d.Mark.Plural, d.Since, time.Duration(d.Slot)*time.Second, format, nil, chartSeries{Values: rates})
}

// qualityCell is a row's rate of one mark.
type qualityCell struct {
	api.MarkCount
	Label, Link string
}

// ListCells returns a row's rates, with links to their requests.
func (d *qualityData) ListCells(row api.QualityRow) []qualityCell {
	return slicesx.Map(d.Columns, func(column mark.Definition) qualityCell {
		filter := url.Values{"model": {cmp.Or(row.FallbackFor, row.Model)}, "version": {row.Version}, "mark": {string(column.Mark)}, "since": {d.Period.Name}}
		return qualityCell{MarkCount: row.Marks[string(column.Mark)], Label: column.Label, Link: addQuery("/requests", filter)}
	})
}
