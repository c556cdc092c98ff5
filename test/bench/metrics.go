package main

import (
	"io"
	"net/http"
	"strconv"
	"strings"
)

// fetchMetrics returns a gateway's metrics in Prometheus's text format.
func fetchMetrics(t *target) (string, error) {
	resp, err := http.Get("http://" + t.admin + "/metrics")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	return string(metrics), err
}

// sumMetric adds up the series of a metric that have a label, such as `result="dropped"`. An empty label selects all.
func sumMetric(metrics, name, label string) (total float64) {
	for line := range strings.Lines(metrics) {
		if strings.HasPrefix(line, name) && strings.Contains(line, label) {
			fields := strings.Fields(line)
			value, _ := strconv.ParseFloat(fields[len(fields)-1], 64) // The gateway writes only numbers there.
			total += value
		}
	}
	return total
}
