// Package deliveries judges the delivery log of a handler, a consume loop or an outbox relay. Begin at [JudgeDeliveries].
package deliveries
