// Package messagelog reads a delivery log into messages, with their deliveries, effects and faults. The judge, the story of a
// failure and its advice all rest on that one reading.
package messagelog
