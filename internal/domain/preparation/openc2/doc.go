// Package openc2 writes corrections as commands of OpenC2 (OASIS Open Command and Control
// Language Specification 1.0), and the acknowledgements of gateways as its responses.
//
// It is pure. It uses the terms of OpenC2 where they exist; everything else is in the
// namespace "x-andon". The command_id of a correction is its id, and never changes.
package openc2
