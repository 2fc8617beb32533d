package org.apache.kafka.common.utils;

import java.io.FilterInputStream;
import java.nio.ByteBuffer;

/** Aiven's plug-in needs this class, which Kafka 4.4 has moved to another package. */
public final class ByteBufferInputStream extends FilterInputStream {
    // The plug-in asks the buffer for its size afterwards, so nothing may be read here.
    public ByteBufferInputStream(ByteBuffer buffer) {
        super(new org.apache.kafka.common.utils.internals.ByteBufferInputStream(buffer));
    }
}
