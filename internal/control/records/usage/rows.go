package usage

import (
	"cmp"
	"encoding/json/v2"
	"math"
	"strings"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/usagetable"
	"andon/signaltype"
)

// maxNameBytes is the length at which gateways cut the names in signals.
const maxNameBytes = 256

// buildRows adds up the gateways' totals among some signals by hour.
func buildRows(records []signallog.Record) []usagetable.Row {
	var rows []usagetable.Row
	indexes := map[usagetable.Row]int{}
	for i := range records {
		for _, row := range convertSignal(&records[i]) {
			empty := usagetable.Row{Bucket: row.Bucket, Key: row.Key}
			index, found := indexes[empty]
			if !found {
				index = len(rows)
				indexes[empty] = index
				rows = append(rows, empty)
			}
			rows[index].Add(row.Counts)
		}
	}
	return rows
}

// convertSignal returns the row of a signal's model, and one for the requested model if that was another. The start
// of a batch has only a requested model.
func convertSignal(r *signallog.Record) []usagetable.Row {
	if !r.IsTraffic() {
		return nil
	}
	var data map[string]string
	_ = json.Unmarshal(r.Data, &data) // A signal without data still names its caller.
	facts, timing := outcomes.Decode(data)
	if facts.Error.Code == outcomes.CodeUnlisted { // Callers can invent any number of these names.
		return nil
	}
	models := outcomes.DecodeModels(data)
	model := cmp.Or(r.Subject.Models...)
	hasFormerKey := facts.Error.Code == explain.CodeInvalidKey && len(r.Subject.Keys) > 0 // It is refused before its model is known.
	if model == "" && models.AskedModel == "" && !hasFormerKey {
		return nil
	}
	first := max(r.ObservedAt.UnixMilli(), 0)
	row := usagetable.Row{
		Bucket:        usagetable.FindBucket(usagetable.Hour, first),
		Model:         cleanName(model),
		Derivative:    cleanName(cmp.Or(models.Derivative, data["entry"])),
		Version:       cleanName(models.Version),
		ServedVersion: cleanName(models.ServedVersion),
		Org:           cleanName(cmp.Or(r.Subject.Orgs...)),
		APIKey:        cleanName(cmp.Or(r.Subject.Keys...)),
		Requests:      min(r.Count, math.MaxInt32), First: first, Last: first + timing.Span.Milliseconds(),
	}
	asked := row
	if hasResponse(data["outcome"], facts.Result) {
		row.Served = row.Requests
	}
	if data["cost"] != "" {
		row.Costs = readCosts(r, data["cost"], row.Requests)
		row.Measured = row.Served
	}
	if models.AskedModel == "" {
		return []usagetable.Row{row}
	}
	asked.Model = cleanName(models.AskedModel)
	asked.Derivative = cleanName(models.AskedDerivative)
	asked.Version = cleanName(models.AskedVersion)
	asked.ServedVersion = ""
	if model == "" {
		asked.Served = row.Served
		asked.Costs = row.Costs
		return []usagetable.Row{asked}
	}
	asked.Moved = asked.Requests
	return []usagetable.Row{row, asked}
}

// maxAmount keeps the sums of a forged signal's amounts from overflowing.
const maxAmount = 1 << 48

// readCosts returns what the requests of a signal have used. kind is its field "cost".
func readCosts(r *signallog.Record, kind string, requests int64) usagetable.Costs {
	countTokens := func(name string) int64 { return max(r.Amounts[name], 0) / signaltype.Unit }
	costs := usagetable.Costs{Output: countTokens(signaltype.OutputTokens), Cost: min(max(r.Amounts[signaltype.Spend], 0), maxAmount)}
	costs.Input = max(countTokens(signaltype.Tokens)-costs.Output, 0)
	switch kind {
	case signaltype.CostEstimated:
		costs.Estimated = requests
	case signaltype.CostUnpriced:
		costs.Unpriced = requests
		costs.UnpricedInput = costs.Input
		costs.UnpricedOutput = costs.Output
		costs.UnpricedCached = countTokens(signaltype.CachedTokens)
	}
	return costs
}

// hasResponse reports whether callers can have got a part of a response. Gateways of 0.5 report no result.
func hasResponse(outcome string, result outcomes.Result) bool {
	switch outcome {
	case "cut", "broken":
		return true
	case "served", "fallback":
		return result == "" || result == outcomes.Served
	}
	return false
}

// cleanName returns a name that both databases can store in an index.
func cleanName(name string) string {
	valid := strings.ToValidUTF8(name[:min(len(name), maxNameBytes)], "?")
	return strings.ReplaceAll(valid, "\x00", "?")
}
