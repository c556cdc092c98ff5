// Package realtest runs Andon among other people's programs, such as model servers, proxies and monitoring systems.
//
// Run it with `make test-real`. Each test installs what it needs, and fails if it cannot. Programs listen on loopback
// only, and the configurations come from the pages in docs/integrations, so that the manual shows what is tested.
package realtest
