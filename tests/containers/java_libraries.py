"""The script fetches what RoundTrip.java needs, because the engine's network has no route out."""

from pathlib import Path

from tests.kafka import tools

PLACE = Path(__file__).resolve().parents[2] / "build/tools/testcontainers-1.21.3"

if __name__ == "__main__":
    tools.jars(str(PLACE), "org.testcontainers:kafka:1.21.3", "org.apache.kafka:kafka-clients:4.1.0")
