"""Sends the same requests to LANCE and to Apache Kafka, and lists the answers that differ.

Each scene is played with the oldest and the newest version of each request that both serve. Ids,
addresses, sentences and times are made comparable. An answer agrees if it is equal, or if
accepted.py has a reason for each of its differences.
"""
