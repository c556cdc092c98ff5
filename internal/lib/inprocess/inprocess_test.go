package inprocess

import (
	"io"
	"net/http"
	"testing"
)

func TestTransport_LooksLikeAServer(t *testing.T) {
	handler := func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusTeapot)
		io.Copy(w, r.Body)
		io.WriteString(w, r.RequestURI)
	}
	client := http.Client{Transport: Transport{Handler: http.HandlerFunc(handler)}}
	response, err := client.Get("http://andon/cases?limit=1")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusTeapot || string(body) != "/cases?limit=1" {
		t.Errorf("got status %d with %q", response.StatusCode, body)
	}
}
