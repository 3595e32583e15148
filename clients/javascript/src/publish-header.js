// MQTT 5, section 3.3. MQTT.js would copy each payload into a store for resending, which lanes make unnecessary, and write it field by field.

/**
 * The bytes of a PUBLISH before its payload. It has QoS 1 if there is a packet identifier, and otherwise QoS 0.
 * @param {string} topic in ASCII @param {number} payloadBytes @param {number} [packetId]
 */
export function publishHeader(topic, payloadBytes, packetId) {
  const afterTopic = packetId ? [packetId >> 8, packetId & 0xff, 0] : [0] // The last byte is the length of the properties.
  const header = [packetId ? 0x32 : 0x30]
  let remaining = 2 + topic.length + afterTopic.length + payloadBytes
  for (; remaining > 0x7f; remaining >>= 7) header.push((remaining & 0x7f) | 0x80)
  header.push(remaining, topic.length >> 8, topic.length & 0xff)
  for (let i = 0; i < topic.length; ++i) header.push(topic.charCodeAt(i))
  header.push(...afterTopic)
  return new Uint8Array(header)
}
