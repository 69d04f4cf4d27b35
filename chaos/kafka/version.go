package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Version names the broker for a report. Kafka does not report its version, so a cluster's version is inferred from the
// requests that it supports.
func (b *Broker) Version(ctx context.Context) string {
	if b.cluster != nil {
		return "kfake, which imitates Kafka"
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "effectonce", "1"
	known, err := request.RequestWith(ctx, b.client)
	if err != nil || known.ErrorCode != 0 {
		return "kafka of unknown version"
	}
	return "kafka, by its requests " + kversion.FromApiVersionsResponse(known).VersionGuess()
}
