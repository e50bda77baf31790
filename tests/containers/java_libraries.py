"""The script fetches what RoundTrip.java needs, because the engine's network has no route out."""

from pathlib import Path

from tests.kafka import tools

PLACE = Path(__file__).resolve().parents[2] / "build/tools/testcontainers-2.0.5"

if __name__ == "__main__":
    tools.jars(str(PLACE), "org.testcontainers:testcontainers-kafka:2.0.5",
               f"org.apache.kafka:kafka-clients:{tools.KAFKA}")
